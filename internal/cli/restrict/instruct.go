package restrict

import (
	"strings"
	"time"

	"github.com/spf13/cobra"

	"andon/correction"
	"andon/internal/cli/term"
)

func instructVerb() *verb {
	var flags correction.Instruction
	var added, replacements []string
	return &verb{
		use: "instruct [MODEL…] --add TEXT --reason TEXT", kind: correction.Capability, bare: "model",
		commonFlags: "reason add replace unseen preview for except shadow incident",
		short:       "Add or replace text in the system prompt",
		long: `Add text after the application's own system prompt, or replace text in it. User messages never
change. Each text can have up to 4 KiB.

Stored prompts, cached content, batches, realtime sessions and plain completions cannot carry the
change. They are refused with status 422, unless you add --unseen pass.

With an active plan, the instruction ends after an hour unless another operator confirms it. If a
gateway cannot change prompts, it refuses the requests, so Andon asks you first. --yes accepts that.`,
		example: `  andon instruct sim-large --add "Tell users when they are wrong." --for 12h --reason "sycophancy"
  andon instruct sim-large --replace "Always agree.=" --reason "sycophancy"`,
		flags: func(cmd *cobra.Command) {
			fs := cmd.Flags()
			fs.StringArrayVar(&added, "add", nil, "`text` to add at the end of the system prompt")
			fs.StringArrayVar(&replacements, "replace", nil, "exact text to replace, as `OLD=NEW`; an empty NEW deletes, and \\= is a literal = in OLD (repeatable)")
			fs.StringVar(&flags.Unseen, "unseen", "", "what to do with requests that cannot carry the change: block (default) or pass")
			term.MustNotBeEmpty(cmd, "unseen")
			term.Instead(cmd, "add", "replace")
		},
		params: func(*[]string, time.Time) (term.Params, error) {
			in := flags
			in.Add = strings.Join(added, "\n\n")
			for _, pair := range replacements {
				at := strings.IndexByte(strings.ReplaceAll(pair, `\=`, "  "), '=')
				if at <= 0 {
					return nil, term.Usagef("Write --replace OLD=NEW, or --replace OLD= to delete the text.", "A replacement needs the old text and an equals sign.")
				}
				in.Replace = append(in.Replace, correction.Replacement{Old: strings.ReplaceAll(pair[:at], `\=`, "="), New: pair[at+1:]})
			}
			if strings.TrimSpace(in.Add) == "" && in.Replace == nil {
				return nil, term.Usagef("Add --add TEXT or --replace OLD=NEW.", "The instruction is empty.")
			}
			return term.Params{"instruct": in}, nil
		},
	}
}
