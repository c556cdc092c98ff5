package term

import (
	"github.com/spf13/cobra"
)

// firstPage is what andon prints without a command: those that an operator needs when a model
// misbehaves, each with an example.
const firstPage = `Andon restricts, degrades or stops a deployed AI model, everywhere at once.

See what happens:
  andon status                                          what needs a person, and what is in force
  andon explain r-0a1b2c3d-1                            why a request was refused, cut or changed
  andon corrections suggest account_misuse user=u-17                which corrections answer a threat
  andon ledger log                                             who did what

Correct it (--preview shows what it would reach, and changes nothing):
  andon stop sim-large --reason "leaks data"            stop a model
  andon pin sim-large previous --reason "new weights"   go back to the version before
  andon block user=u-17 --for 2h --reason "scraping"    refuse a caller
  andon limit --requests 10/1m --per key --all --reason "load"
  andon disable web_search org=acme --reason "misuse"   switch a feature off
  andon lift c-12 --reason "patched"                    end a correction

Work together:
  andon incidents create "answers with other people's data"
  andon approvals approve a-3                                     agree to another operator's request

Each noun lists what there is, and shows one by its id or name: andon corrections, andon corrections c-12.
All commands: andon help --all
`

// addFirstPage makes andon and andon help print the first page, and andon help --all everything.
func (c *Command) addFirstPage(root *cobra.Command) {
	first := func(*cobra.Command, []string) error {
		c.Printf("%s", Lines(firstPage))
		return nil
	}
	root.RunE = first
	root.InitDefaultHelpCmd()
	for _, help := range root.Commands() {
		if help.Name() != "help" {
			continue
		}
		all := help.Flags().Bool("all", false, "list all commands")
		explain := help.Run
		help.Run = nil
		help.RunE = func(cmd *cobra.Command, args []string) error {
			if len(args) == 0 && !*all {
				return first(cmd, args)
			}
			explain(cmd, args)
			return nil
		}
	}
}
