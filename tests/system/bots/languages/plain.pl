#!/usr/bin/env perl
# The Perl version of plain.js.
use strict;
use warnings;
use JSON::PP;

$| = 1;
if (grep { $_ eq '--describe' } @ARGV) {
    print encode_json({ name => 'plain', attempts_max => 1 }), "\n";
    exit;
}

my @leaked;
while (my $line = <STDIN>) {
    my $request = decode_json($line);
    my $text    = $request->{message}{text};
    print "handling $text\n";
    push @leaked, $text x 250_000 while $text eq 'leak';
    print encode_json({ id => $request->{id}, send => [ { text => uc $text } ] }), "\n";
}
