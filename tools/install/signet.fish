# Completes commands and options of signet, from what it says of itself.
function __signet_words
    set -l words (commandline -opc)
    set -l command
    for word in $words[2..]
        string match -q -- '-*' $word; and break
        set -a command $word
    end
    if string match -q -- '-*' (commandline -ct)
        signet $command --help 2>/dev/null | string replace -rf '^  (-[a-z],)?(--[a-z-]+).*' '$2'
    else if not string match -q -- '-*' $words[-1]
        signet $command --help 2>/dev/null | sed -n '/^Subcommands:/,/^$/p' | string replace -rf '^  ([a-z-]+) +(.*)' '$1\t$2'
    else
        return 1
    end
end
complete -c signet -f -n '__signet_words >/dev/null' -a '(__signet_words)'
