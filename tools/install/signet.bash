# Completes commands and options of signet, from what it says of itself.
_signet() {
  local current=${COMP_WORDS[COMP_CWORD]} command=() word
  for word in "${COMP_WORDS[@]:1:COMP_CWORD-1}"; do
    [[ $word == -* ]] && break
    command+=("$word")
  done
  if [[ $current == -* ]]; then
    word='s/^  \(-[a-z],\)\?\(--[a-z-]*\).*/\2/p'
  elif [[ ${COMP_WORDS[COMP_CWORD - 1]} != -* ]]; then
    word='/^Subcommands:/,/^$/ s/^  \([a-z-]*\) .*/\1/p'
  else
    return  # the value of an option: files
  fi
  mapfile -t COMPREPLY < <(compgen -W "$(signet "${command[@]}" --help 2>/dev/null | sed -n "$word")" -- "$current")
}
complete -o default -F _signet signet
