package term

import (
	"github.com/spf13/cobra"
)

// firstPage is what andon prints without a command: those that an operator needs when a model
// misbehaves, each with an example.
const firstPage = `Andon restricts or stops a deployed AI model, and guides you through the incident.

Find out what is happening:
  andon status                                            See what needs your attention
  andon explain r-0a1b2c3d-1                              See why a request was refused or changed
  andon corrections suggest account_misuse user=u-17      Get suggestions for what to restrict
  andon ledger log                                        Read the audit log

Apply a restriction, called a correction (add --preview to see its impact first):
  andon block user=u-17 --for 2h --reason "scraping"      Block a caller
  andon limit org=acme --requests 10/1m --reason "load"   Set a rate limit
  andon disable web_search org=acme --reason "misuse"     Turn a feature off
  andon pin sim-large previous --reason "bad update"      Roll a model back
  andon stop sim-large --reason "leaks data"              Stop a model
  andon lift c-12 --reason "patched"                      End a correction

Work with your team:
  andon incidents create "Responses leak data"            Open an incident
  andon approvals approve a-3                             Approve a colleague's change

To see any record, give its ID: andon c-12
To list the everyday commands, run: andon --help
To list all commands, run: andon help --all
`

// rootExamples are the examples in andon --help.
const rootExamples = `  andon status
  andon block user=u-17 --for 2h --preview
  andon c-12                  # shows the record with this ID`

// addFirstPage makes andon and andon help print the first page, and andon help --all everything.
func (c *Command) addFirstPage(root *cobra.Command) {
	first := func(*cobra.Command, []string) error {
		c.Printf("%s", ProseLines(firstPage))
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
