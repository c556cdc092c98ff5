package restrict

import (
	"github.com/spf13/cobra"

	"andon/api"
	"andon/correction"
	"andon/internal/cli/term"
)

// listHaving is ls for a noun that belongs to corrections, such as links: it lists the corrections
// in force that have such parts.
func (c *command) listHaving(cmd *cobra.Command, kind correction.Kind, has func(*correction.Params) bool) error {
	cl, err := c.Client()
	if err != nil {
		return err
	}
	var found api.CorrectionList
	rows := [][]string{{"ID", "CORRECTION"}}
	for after, more := "", true; more; more = after != "" {
		page, err := cl.CorrectionsLike(cmd.Context(), false, after, "", string(kind))
		if err != nil {
			return err
		}
		for _, v := range page.Corrections {
			if has(&v.Params) {
				found.Corrections = append(found.Corrections, v)
				rows = append(rows, []string{v.ID, c.Cut(v.Title(), 100)})
			}
		}
		found.Revision, after = page.Revision, page.Next
	}
	switch {
	case c.Output == "json":
		return c.JSON(found)
	case len(found.Corrections) == 0:
		c.Printf("No active correction has %s.\n", map[correction.Kind]string{correction.Access: "links to other callers", correction.Use: "acknowledgements"}[kind])
	default:
		term.Table(c.Stdout, rows)
		c.PrintNext(term.ActionOf(cmd, found.Corrections[0].ID))
	}
	return nil
}
