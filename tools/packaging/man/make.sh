#!/usr/bin/env bash
# Prints the man page of a program: what its .mdoc file says, with the flags, and of qvtctl the commands, as --help has them.
# usage: make.sh [EMULATOR [ARG...]] FOLDER/qvtd|FOLDER/qvtctl
set -euo pipefail

program=("$@")
name=$(basename "${program[-1]}")
here=$(dirname "${BASH_SOURCE[0]}")

# $1: the first line of a block of flags; only that block. awk reads to the end, or the program would die of SIGPIPE.
flags_of() {
    awk -v first="$1" 'done { next } $0 ~ first { on = 1; next } on && !/^  -/ { done = 1; next } on' | awk -f "$here/flags.awk"
}

# Prints each group of qvtd's flags as a subsection.
flag_groups() {
    local help heading
    # Joins the wrapped lines of each flag. flags.awk needs two spaces after a flag that had a line to itself.
    help=$("${program[@]}" --help | sed -z -E -e 's/(\n  --[^ \n]+( [^ \n]+)?)\n {3,}/\1  /g' -e 's/\n {3,}/ /g')
    sed -n 's/^\([A-Z].*\):$/\1/p' <<<"$help" | while IFS= read -r heading; do
        echo ".Ss $heading"
        flags_of "^$heading:" <<<"$help"
    done
}

# A sentence begins a line, as mdoc wants it.
escape() { sed -e 's/\\/\\e/g' -e "s/^[.']/\\\\\\&&/" -e 's/\. \([A-Z]\)/.\n\1/g'; }

# $1: the words of a command, "silo get"
command_of() {
    local usage help
    # shellcheck disable=SC2086 # two words, as a user types them
    help=$("${program[@]}" $1 --help)
    usage=$(sed -n 's/^usage: qvtctl //p' <<<"$help")
    echo ".Ss ${usage//\\/\\e}"
    awk 'NR <= 2 { next } /^(Flags|$)/ { exit } { print }' <<<"$help" | escape |
        sed -e '1s/$/./' -e 's/^example: \(.*\)/.Pp\n.Dl \1/'
    if grep -q '^Flags:' <<<"$help"; then
        flags_of '^Flags:' <<<"$help"
    fi
}

while IFS= read -r line; do
    case $line in
    @FLAGS@) "${program[@]}" --help | flags_of '^Flags( of every command)?:' ;;
    @FLAG_GROUPS@) flag_groups ;;
    @LIST_FLAGS@) "${program[@]}" silo list --help | flags_of '^Flags of every list:' ;;
    @COMMANDS@)
        "${program[@]}" --help | sed -n '/^Commands for/,/^$/s/^  \([a-z][a-z -]*[a-z]\)  .*/\1/p' |
            while IFS= read -r command; do
                command_of "$command"
            done
        ;;
    *) printf '%s\n' "$line" ;;
    esac
done <"$here/$name.mdoc"
