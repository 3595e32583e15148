#!/usr/bin/env ruby
# The Ruby version of plain.js.
require 'json'

$stdout.sync = true
if ARGV.include?('--describe')
  puts JSON.generate(name: 'plain', attempts_max: 1)
  exit
end

leaked = []
$stdin.each_line do |line|
  request = JSON.parse(line)
  text = request['message']['text']
  puts "handling #{text}"
  leaked << text * 250_000 while text == 'leak'
  puts JSON.generate(id: request['id'], send: [{ text: text.upcase }])
end
