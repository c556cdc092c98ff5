package term

import (
	"cmp"
	"context"
	"slices"
	"strconv"
	"strings"

	"andon/correction"
	"andon/internal/domain/execution/values"
	"andon/internal/lib/slicesx"
	"andon/internal/lib/words"
	"andon/internal/ops"
)

// printValues prints settings, one in each line. inFull is the command that shows those that are too long.
func (c *Command) printValues(rows values.Rows, inFull Text) {
	for _, row := range rows {
		if row.Literal {
			row.Values = slicesx.Map(row.Values, strconv.Quote)
		}
		c.Printf("      %s: %s\n", row.Label, strings.Join(row.Values, ", "))
		if row.Partial {
			c.Printf("        This is only the beginning. To see everything: %s\n", inFull)
		}
	}
}

// PrintCorrectionValues prints the settings of a correction. inFull says how to see those that are too long.
func (c *Command) PrintCorrectionValues(cor *correction.Correction, inFull Text) {
	c.printValues(values.ListCorrection(*cor), inFull)
	if cor.StartsAt.After(c.Now()) {
		c.Printf("      Starts: %s\n", words.Until(cor.StartsAt, c.Now()))
	}
	if !cor.ExpiresAt.IsZero() {
		c.Printf("      Expires: %s\n", words.Until(cor.ExpiresAt, c.Now()))
	}
}

// PrintCurrentValues reads a correction and prints its settings, or why they cannot be read.
func (c *Command) PrintCurrentValues(ctx context.Context, id string) {
	v, err := Fetch(ctx, c, ops.Call(ops.GetCorrection, id))
	if err != nil {
		c.Printf("  %s The values of %s cannot be shown: %s\n", Warning, id, err)
		return
	}
	c.Printf("  Current values of %s:\n", id)
	c.PrintCorrectionValues(&v.Correction, TextOf(words.ShowCorrection.On(id, "-o", "json")))
}

// PrintActInFull is PrintAct for an approver. It shortens no change, and adds the values of the corrections and the eval.
func (c *Command) PrintActInFull(ctx context.Context, a *Act) {
	c.printActHeading(a)
	ids := values.SelectCorrectionIDs(append([]string{a.Subject}, a.Subjects...))
	for _, change := range a.Changes {
		c.printChange(change, describeChange(change))
		if s := change.Stage; s != nil && s.Share != nil && *s.Share < 1 {
			c.Printf("      Selected by: %s\n", cmp.Or(s.By, "user"))
		}
		if change.Correction != nil {
			c.PrintCorrectionValues(change.Correction, TextOf(words.ShowApproval.On(a.ID, "-o", "json")))
			ids = slices.DeleteFunc(ids, func(id string) bool { return id == change.Subject })
		}
	}
	if a.State == "open" {
		for _, id := range ids {
			c.PrintCurrentValues(ctx, id)
		}
	}
	if a.Do == "evaluate" {
		if err := c.printEvalValues(ctx, a.Subject); err != nil {
			c.Printf("  %s The prompts of eval %s cannot be shown: %s\n", Warning, a.Subject, err)
		}
	}
	c.printActStatus(a)
}

func (c *Command) printEvalValues(ctx context.Context, id string) error {
	cl, err := c.Client()
	if err != nil {
		return err
	}
	eval, err := Do(ctx, cl, ops.Call(ops.GetEvaluation, id))
	if err != nil {
		return err
	}
	c.Printf("  Eval %s tests %s:\n", eval.Name, eval.Model)
	if len(eval.From) > 0 { // Its file is a transcript, which nobody should read by accident.
		c.Printf("      Replays: %s\n", strings.Join(eval.From, ", "))
		c.Printf("      To read these recorded requests: %s\n", FetchAttachment.On(eval.Incident, eval.Attachment, "--to", eval.Name+".yaml"))
		return nil
	}
	file, err := ops.Call(ops.GetAttachment, eval.Incident, eval.Attachment).Message.Open(ctx, &cl.Client)
	if err != nil {
		return err
	}
	defer file.Body.Close()
	rows, err := values.ReadEval(file.Body)
	c.printValues(rows, TextOf(FetchAttachment.On(eval.Incident, eval.Attachment)))
	return err
}
