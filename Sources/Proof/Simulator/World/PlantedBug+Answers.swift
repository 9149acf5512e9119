// SPDX-License-Identifier: Apache-2.0

extension PlantedBug {
    /// The bugs in waits, consumer groups, keyspace events, dates and pipelined publishes.
    static let ofAnswers: [PlantedBug] = [
        PlantedBug(name: "timeout-drops-pop", scenario: "blocking-pops", checker: .cacheDurability, seeds: 20),
        PlantedBug(
            name: "push-during-look-missed",
            scenario: "blocking-pops",
            checker: .liveness,
            seeds: 200,
            knownSeed: 220
        ),
        PlantedBug(name: "delivery-not-pending", scenario: "groups-and-events", checker: .cacheDurability, seeds: 20),
        PlantedBug(name: "repeated-event-dropped", scenario: "groups-and-events", checker: .channels, seeds: 20),
        PlantedBug(
            name: "feed-resumes-behind-gap",
            scenario: "groups-and-events",
            checker: .liveness,
            seeds: 100,
            knownSeed: 3,
            others: [.channels]
        ),
        PlantedBug(name: "successor-unheld", scenario: "event-hand-overs", checker: .channels, seeds: 20),
        PlantedBug(name: "date-unmarked", scenario: "commands", checker: .commandReplies, seeds: 40),
        PlantedBug(name: "waiters-unannounced", scenario: "turns", checker: .waiterOrder, seeds: 20),
        PlantedBug(name: "publish-overtakes", scenario: "turns", checker: .queueOrder, seeds: 20),
    ]
}
