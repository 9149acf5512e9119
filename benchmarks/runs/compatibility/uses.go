// SPDX-License-Identifier: Apache-2.0
//
//	go run uses.go PORT
package main

import (
	"fmt"
	"os"

	"github.com/gomodule/redigo/redis"
)

func must[T any](value T, err error) T {
	if err != nil {
		panic(err)
	}
	return value
}

func main() {
	conn := must(redis.Dial("tcp", "127.0.0.1:"+os.Args[1], redis.DialDatabase(2)))
	conn.Send("WATCH", "go")
	conn.Send("MULTI")
	conn.Send("SET", "go", 1, "EX", 600)
	conn.Send("INCR", "go")
	done := must(conn.Do("EXEC"))
	read := must(redis.Int(redis.NewScript(1, "return redis.call('GET', KEYS[1])").Do(conn, "go")))
	if fmt.Sprint(done, read) == "[OK 2] 2" {
		fmt.Println("Redigo: works")
	} else {
		fmt.Println("Redigo: wrong")
	}
}
