# Perl's own Sereal, between JSON arrays. Documents are in base64.
#   sereal.pl encode   reads events; prints their documents in each version and compression
#   sereal.pl special  prints documents of values that only Perl has
#   sereal.pl decode   reads documents; prints their values
use strict;
use warnings;
use JSON::PP;
use MIME::Base64;
use Sereal::Decoder 'decode_sereal';
use Sereal::Encoder 'encode_sereal';

my $json = JSON::PP->new->utf8->canonical->allow_nonref;
my $input = $ARGV[0] eq 'special' ? undef : $json->decode(do { local $/; <STDIN> });
if ($ARGV[0] eq 'decode') {
    print $json->encode([map { decode_sereal(decode_base64($_)) } @$input]);
    exit;
}
my @documents;
if ($ARGV[0] eq 'encode') {
    my @options = ({protocol_version => 1, snappy => 1}, {dedupe_strings => 1},
                   {aliased_dedupe_strings => 1});
    for my $version (1 .. 5) {
        my $compressions = $version < 3 ? 1 : $version < 4 ? 2 : 3;
        push @options, map { {protocol_version => $version, compress => $_} } 0 .. $compressions;
    }
    @documents = map { encode_sereal($input, $_) } @options;
} else {
    my $shared = {list => [1, 2]};
    my $cycle = {};
    $cycle->{self} = $cycle;
    @documents = map { encode_sereal($_) } (
        [bless({shared => $shared, latin => "caf\xe9", yes => !!1, no => !!0}, 'Event'),
         bless({shared => $shared, scalar => \5}, 'Event')],
        [$cycle], [{pattern => qr/x/}], [{infinite => 9**9**9}], {list => 'no'});
}
print $json->encode([map { encode_base64($_, '') } @documents]);
