#!/usr/bin/perl
# The same as anomalies.py, using only Perl's core modules.
#
#   ./anomalies.pl 9000 &
#   carillon hook create anomalies http://127.0.0.1:9000/ --events --store events:ANOMALY
use strict;
use warnings;
use IO::Socket::INET;
use JSON::PP;

use constant { WINDOW => 120, LEAST => 30, FAR => 6 };
my %history;    # the counts of each type, by second

sub median {
  my @sorted = sort { $a <=> $b } @_;
  my $middle = int(@sorted / 2);
  return @sorted % 2 ? $sorted[$middle] : ($sorted[ $middle - 1 ] + $sorted[$middle]) / 2;
}

sub look {
  my ($epoch, @events) = @_;
  my %counts;
  $counts{ $_->{type} // '' }++ for @events;
  my @found;
  for my $type (sort keys %{ { %history, %counts } }) {
    my $seconds = $history{$type} //= {};
    my $count   = $counts{$type} // 0;
    my @usual   = map { $seconds->{$_} } grep { $_ >= $epoch - WINDOW && $_ < $epoch } keys %$seconds;
    $seconds->{$epoch} = $count;
    delete $seconds->{$_} for grep { $_ < $epoch - 2 * WINDOW } keys %$seconds;
    next if @usual < LEAST;
    my $usual = median(@usual);
    next if abs($count - $usual) <= FAR * sqrt($usual > 1 ? $usual : 1);
    push @found, { timestamp => $epoch, type => 'ANOMALY', of => $type, count => $count, usual => $usual };
  }
  return @found;
}

my $server = IO::Socket::INET->new(LocalAddr => '127.0.0.1', LocalPort => $ARGV[0], Listen => 5, ReuseAddr => 1)
  or die "port $ARGV[0]: $!\n";
while (my $client = $server->accept) {
  my $request = <$client> // next;
  my $length  = 0;
  while (defined(my $line = <$client>)) {
    last if $line =~ /^\r?$/;
    $length = $1 if $line =~ /^content-length:\s*(\d+)/i;
  }
  read $client, my ($body), $length;
  my ($epoch) = $request =~ /[?&]epoch=(\d+)/;
  my @found = $request =~ /&(?:late|replay)=/ ? () : look($epoch, map { decode_json($_) } split /\n/, $body);
  my $answer = join '', map { encode_json($_) . "\n" } @found;
  print $client "HTTP/1.1 200 OK\r\nConnection: close\r\nContent-Length: " . length($answer) . "\r\n\r\n$answer";
  close $client;
}
