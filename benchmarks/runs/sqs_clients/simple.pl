# SPDX-License-Identifier: Apache-2.0
#
# Amazon::SQS::Simple, which leaves the digests to its caller: perl -CA simple.pl QUEUE BODY

use strict;
use warnings;
use Amazon::SQS::Simple;
use Digest::MD5 qw(md5_hex);
use Encode qw(encode_utf8);

my ($name, $body) = @ARGV;
my $agent = LWP::UserAgent->new(ssl_opts => {SSL_ca_file => $ENV{AWS_CA_BUNDLE}});
my $sqs = Amazon::SQS::Simple->new(
    @ENV{qw(AWS_ACCESS_KEY_ID AWS_SECRET_ACCESS_KEY)}, Endpoint => $ENV{AWS_ENDPOINT_URL}, UserAgent => $agent);
my $queue = $sqs->CreateQueue($name);
index($queue->Endpoint, "$ENV{AWS_ENDPOINT_URL}/") == 0 or die "the queue is at " . $queue->Endpoint;
my $sent = $queue->SendMessage($body);
my $message = $queue->ReceiveMessage;
$message->MessageBody eq $body or die "received " . $message->MessageBody;
$_ eq md5_hex(encode_utf8($body)) or die "wrong digest $_" for $sent->MD5OfMessageBody, $message->MD5OfBody;
$queue->DeleteMessage($message->ReceiptHandle);
