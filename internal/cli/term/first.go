package term

import (
	"github.com/spf13/cobra"
)

// rootExamples are the examples in andon --help.
const rootExamples = `  andon status
  andon block user=u-17 --for 2h --preview
  andon limit org=acme --requests 10/1m --reason "load"
  andon stop sim-large --reason "leaks data"
  andon lift c-12 --reason "patched"
  andon c-12                  # shows the record with this ID`

// addFirstPage makes andon and andon help print what andon --help prints, and andon help --all everything.
func (c *Command) addFirstPage(root *cobra.Command, formatPage func(root *cobra.Command) string) {
	first := func(*cobra.Command, []string) error {
		c.Printf("%s", Lines(formatPage(root)))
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
