import EtcdConfig

// completion: prints scripts for shells. The scripts contain no commands: on each press of the key they call the
// program with `__complete`, which uses its table of commands.

extension Command {
  package static func completion(for program: String) -> Command {
    Command(
      use: "completion", short: "Generate the autocompletion script for the specified shell",
      commands: Completion.Shell.allCases.map { shell in
        Command(
          use: shell.rawValue, short: "Generate the autocompletion script for \(shell.rawValue)",
          long:
            "Prints a script for \(shell.rawValue). To load it in the current shell: \(shell.loading(program))",
          flags: shell == .bash ? [] : [.bool("no-descriptions", "disable completion descriptions")]
        ) { invocation throws(Failure) in
          let isTold = shell != .bash && !invocation.flags.bool("no-descriptions")
          Output.write(shell.script(program, isTold ? shell.rawValue : "bash"))
        }
      })
  }
}

enum Completion {
  enum Shell: String, CaseIterable, Sendable {
    case bash, fish, zsh

    func loading(_ program: String) -> String {
      self == .fish ? "\(program) completion fish | source" : "source <(\(program) completion \(rawValue))"
    }

    /// - Parameter form: the output format of `__complete`. `bash` has no descriptions; the others have them as the
    /// shell expects.
    func script(_ program: String, _ form: String) -> String {
      switch self {
      case .bash: bashScript(program)
      case .fish: fishScript(program, form)
      case .zsh: zshScript(program, form)
      }
    }
  }

  /// Runs `__complete FORM WORD…`. Prints the candidates for the last word, one a line. The line `:files` makes
  /// the shell add file names.
  static func run(_ words: [Argument], root: Command) {
    guard let form = words.first?.text else { return }
    let completion = Completer(root: root).complete(words.dropFirst().map(\.text))
    for candidate in completion.candidates { Output.line(line(candidate, form)) }
    if completion.wantsFiles { Output.line(":files") }
  }

  private static func line(_ candidate: Completer.Candidate, _ form: String) -> String {
    // For zsh, an unescaped colon would end the word.
    let text: String = form == "zsh" ? candidate.text.replacing(":", with: "\\:") : candidate.text
    guard !candidate.about.isEmpty, let separator = ["zsh": ":", "fish": "\t"][form] else { return text }
    return text + separator + candidate.about
  }
}

/// Bash splits words at `=`. The script joins them again, and returns only the part after `=`.
private func bashScript(_ program: String) -> String {
  #"""
  # bash completion for \#(program)
  _\#(program)() {
    local words=() word last= line
    for word in "${COMP_WORDS[@]:1:COMP_CWORD}"; do
      if [[ ${#words[@]} -gt 0 && ( $word == = || $last == = ) ]]; then
        words[${#words[@]}-1]+=$word
      else
        words+=("$word")
      fi
      last=$word
    done
    COMPREPLY=()
    while IFS= read -r line; do
      if [[ $line == :files ]]; then
        compopt -o default 2>/dev/null
      else
        [[ $line == -*=* ]] && line=${line#*=}
        COMPREPLY+=("$line")
      fi
    done < <(ETCDCTL_API=3 "${COMP_WORDS[0]}" __complete bash "${words[@]}" 2>/dev/null)
    return 0
  }
  complete -F _\#(program) \#(program)

  """#
}

private func zshScript(_ program: String, _ form: String) -> String {
  #"""
  #compdef \#(program)
  # zsh completion for \#(program)
  _\#(program)() {
    local line files=
    local -a candidates
    while IFS= read -r line; do
      if [[ $line == :files ]]; then
        files=yes
      else
        candidates+=("$line")
      fi
    done < <(ETCDCTL_API=3 ${words[1]} __complete \#(form) "${(@)words[2,CURRENT]}" 2>/dev/null)
    (( ${#candidates} )) && _describe \#(program) candidates
    [[ -n $files ]] && _files
    return 0
  }
  if [[ ${funcstack[1]-} == _\#(program) ]]; then _\#(program) "$@"; else compdef _\#(program) \#(program); fi

  """#
}

private func fishScript(_ program: String, _ form: String) -> String {
  #"""
  # fish completion for \#(program)
  function __\#(program)_complete
    set -l words (commandline -opc)
    set -l current (commandline -ct)
    set -l program $words[1]
    set -e words[1]
    for line in (env ETCDCTL_API=3 $program __complete \#(form) $words "$current" 2>/dev/null)
      if test "$line" = :files
        __fish_complete_path "$current"
      else
        printf '%s\n' $line
      end
    end
  end
  complete -c \#(program) -f -a '(__\#(program)_complete)'

  """#
}
