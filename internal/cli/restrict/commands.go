// Package restrict has the commands that apply, change and lift corrections, show what a
// correction would do before it is applied, and edit the lists that corrections name.
package restrict

import (
	"github.com/spf13/cobra"

	"andon/api"
	"andon/internal/cli/term"
	"andon/internal/lib/slicesx"
	"andon/internal/lib/words"
)

// The verbs that only the hints of this package use.
var (
	disableFeature     = words.NewVerb("correction.disable", "disable")
	revertCorrections  = words.NewVerb("correction.revert", "corrections", "revert")
	createCustody      = words.NewVerb("custody.create", "corrections", "custody", "create")
	tightenRestoration = words.NewVerb("restoration.tighten", "restorations", "tighten")
	loadList           = words.NewVerb("list.load", "callers", "lists", "load")
	showPlaybook       = words.NewVerb("playbook.show", "playbooks", "show")
	createOperator     = words.NewVerb("operator.create", "operators", "create")
)

// command is one command of this package.
type command struct{ *term.Command }

// Commands are the commands of this package. Package cli puts them in their places.
type Commands struct {
	Verbs            []*cobra.Command // andon stop, block and the other restrictions
	Rollback         *cobra.Command   // andon rollback
	Lift             *cobra.Command   // andon lift
	Restore          *cobra.Command   // andon restore
	Restorations     *cobra.Command   // andon restorations
	Actuators        *cobra.Command   // andon actuators
	Extend           *cobra.Command   // andon corrections extend
	Except           *cobra.Command   // andon corrections except
	Level            *cobra.Command   // andon corrections level
	Share            *cobra.Command   // andon corrections share
	Criteria         *cobra.Command   // andon corrections criteria
	Kinds            *cobra.Command   // andon corrections kinds
	Suggest          *cobra.Command   // andon corrections suggest
	Links            *cobra.Command   // andon corrections links
	Acknowledgements *cobra.Command   // andon corrections acknowledgements
	Revert           *cobra.Command   // andon corrections revert
	Held             *cobra.Command   // andon approvals held
	UseCases         *cobra.Command   // andon callers use-cases
	Lists            *cobra.Command   // andon callers lists
	Jobs             *cobra.Command   // andon callers jobs
}

// New constructs the commands.
func New(t *term.Command) Commands {
	c := &command{t}
	return Commands{
		Verbs:            slicesx.Map(allVerbs(), c.correct),
		Rollback:         c.rollbackCmd(),
		Lift:             c.liftCmd(),
		Restore:          c.restoreCmd(),
		Restorations:     c.restorationsCmd(),
		Actuators:        c.actuatorsCmd(),
		Extend:           c.extendCmd(),
		Except:           c.exceptCmd(),
		Level:            c.levelCmd(),
		Share:            c.shareCmd(),
		Criteria:         c.criteriaCmd(),
		Kinds:            c.kindsCmd(),
		Suggest:          c.suggestCmd(),
		Links:            c.linksCmd(),
		Acknowledgements: c.acknowledgementsCmd(),
		Revert:           c.revertCmd(),
		Held:             c.heldCmd(),
		UseCases:         c.useCasesCmd(),
		Lists:            c.listsCmd(),
		Jobs:             c.jobsCmd(),
	}
}

// reportCanceled returns the error of a command that the operator did not confirm.
func (c *command) reportCanceled() error {
	c.Printf("Canceled. Nothing has changed.\n")
	return term.Exits(term.ExitFailed, "not confirmed")
}

// printWarnings prints the warnings of the control plane.
func (c *command) printWarnings(warnings []api.Warning) {
	for _, w := range warnings {
		c.PrintWarning("%s", term.Prose(w.Detail))
	}
}
