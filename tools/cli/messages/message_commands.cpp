// signet send, inbox, erase, encode, decode: their flags.

#include "tools/cli/commands.hpp"
#include "tools/cli/messages/messages.hpp"

namespace signet::cli {

void add_privacy(CLI::App& command, std::string& into, const std::string& means) {
  command.add_option("--privacy", into, means)->envname("SIGNET_PRIVACY")->check(CLI::IsMember({"required", "preferred", "off"}))->option_text("HOW");
}

void add_message_commands(CLI::App& app, invocation& call) {
  auto flags = std::make_shared<message_flags>();
  auto sender = [flags](CLI::App& command) {
    command.add_option("--as", flags->as, "Name of the local identity to use")->required()->option_text("NAME");
    command.add_option("--to", flags->to, "Identity name, alias or permalink of the recipient")->required()->option_text("WHO");
    command.add_option("TEXT", flags->text, "Message text; - reads it from standard input");
    command.add_flag("--lines", flags->lines, "Send each line of standard input as a separate message; send does not wait for the end of the input");
    command.add_option("--count", flags->count, "Number of times to repeat the message")->capture_default_str()->option_text("N");
    command.add_option("--type", flags->type, "Application-defined message type")->capture_default_str()->option_text("TYPE");
    command.add_option("--content-type", flags->content_type, "Media type of the message body, such as application/json")
      ->option_text("TYPE");
    command.add_option("--ttl", flags->expires,
                       "TTL after which nodes delete the message's contents, read or not, such as 10min or 7d")->option_text("SPAN");
    command.add_option("--reply-to", flags->reply_to, "Link (hash) of the message that this one replies to")->option_text("LINK");
  };
  auto network = [flags](CLI::App& command) {
    command.add_option("--client-id", flags->client_id, "MQTT client identifier (default: a random one)")->option_text("ID");
    add_trust(command, flags->trust);
    command.add_option("--timeout", flags->patience_s, "Seconds to wait for a response from the node")
      ->capture_default_str()->option_text("S");
  };

  auto* sent = app.add_subcommand("send",
                                  "Sign and send a message, and wait for the receipt that confirms it is stored durably and in order");
  sender(*sent);
  sent->add_option("--file", flags->file, "Attach this file; TEXT is optional and is sent with it")
    ->option_text("FILE")->excludes("--lines", "--type");
  add_privacy(*sent, flags->privacy, "End-to-end encryption: preferred (plaintext only to bots and to people who have asked for it), required (never plaintext) or off");
  network(*sent);
  add_home(*sent, call);
  add_node(*sent, call);
  add_json(*sent, call);
  example(*sent, "signet send --as alice --to bob \"hello\"");
  sent->callback([flags, sent, &call] {
    flags->lacks_text = sent->count("TEXT") == 0 && flags->file.empty();
    call.code = send(*flags, call.flags);
  });

  auto* read = app.add_subcommand("inbox", "Verify, print and acknowledge new messages");
  read->add_option("--as", flags->as, "Name of the local identity to use")->required()->option_text("NAME");
  read->add_flag("--follow,-f", flags->follow, "Keep waiting for new messages until interrupted, and reconnect if the node fails");
  read->add_option("--limit", flags->limit, "Stop after this many messages; 0 means no limit")->capture_default_str()->option_text("N");
  read->add_option("--from", flags->from, "Read from this inbox position, including messages that were already acknowledged")
    ->option_text("POSITION");
  read->add_option("--wait", flags->wait_s, "Exit after this many seconds without a new message, unless --follow is given")
    ->capture_default_str()->option_text("S");
  read->add_option("--save", flags->save, "Download file attachments into this directory")->option_text("DIR");
  add_privacy(*read, flags->privacy, "preferred or required announces an encryption key for private messages; off does not");
  network(*read);
  add_home(*read, call);
  add_node(*read, call);
  add_json(*read, call);
  example(*read, "signet inbox --as bob --follow --json");
  read->callback([flags, &call] { call.code = inbox(*flags, call.flags); });

  auto* erased = app.add_subcommand("erase",
                                    "Unsend a message that is not yet acknowledged, erase one that you received, or empty your inbox");
  erased->add_option("--as", flags->as, "Name of the local identity to use")->required()->option_text("NAME");
  auto* index = erased->add_option("--index", flags->index, "Log index of the message, as printed by send and inbox with --json")
    ->option_text("N");
  auto* which = erased->add_option("--link", flags->reply_to, "Link (hash) of the message, if the entry at --index holds several")
    ->option_text("LINK")->needs(index);
  erased->add_option("--ask", flags->to, "Ask this recipient to erase the message; requires --index and --link")
    ->option_text("WHO")->needs(which);
  auto* whole = erased->add_flag("--inbox", flags->whole_inbox, "Erase all messages in your inbox, read or not")->excludes(index);
  erased->add_option("--up-to", flags->up_to, "With --inbox, erase only up to this inbox position")
    ->option_text("POSITION")->needs(whole)->check(CLI::PositiveNumber);
  add_privacy(*erased, flags->privacy, "End-to-end encryption of the --ask request: preferred, required or off, as for signet send");
  network(*erased);
  add_home(*erased, call);
  add_node(*erased, call);
  add_json(*erased, call);
  example(*erased, "signet erase --as alice --index 41");
  erased->callback([flags, &call] { call.code = erase(*flags, call.flags); });

  auto* encoded = app.add_subcommand("encode",
                                     "Write a signed batch to standard output, for publishing with mosquitto_pub -s");
  sender(*encoded);
  add_privacy(*encoded, flags->privacy, "End-to-end encryption: preferred, required or off, as for signet send");
  network(*encoded);
  add_home(*encoded, call);
  add_node(*encoded, call);
  example(*encoded, "signet encode --as alice --to bob \"hello\" | mosquitto_pub $(signet token --as alice --options) -q 1 -t signet/v1/outbox -s");
  encoded->callback([flags, encoded, &call] {
    flags->lacks_text = encoded->count("TEXT") == 0;
    call.code = encode(*flags, call.flags);
  });

  auto* decoded = app.add_subcommand("decode",
                                     "Verify and print the deliveries, receipts and notices that are piped in from an MQTT client");
  decoded->add_flag("--hex", flags->hex, "Read hexadecimal input, as printed by mosquitto_sub -F %x");
  add_home(*decoded, call);
  add_json(*decoded, call);
  example(*decoded, "mosquitto_sub $(signet token --as bob --options) -q 1 -t signet/v1/inbox | signet decode");
  decoded->callback([flags, &call] { call.code = decode(*flags, call.flags); });
}

} // namespace signet::cli
