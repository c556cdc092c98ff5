package demo

import (
	"context"
	"fmt"
	"strings"

	"andon/api"
	"andon/internal/app/config"
	"andon/internal/domain/recovery/afteraction/document"
	"andon/internal/ops"
	"andon/ledger"
)

// draftLines is how many lines of the postmortem are shown.
const draftLines = 10

// playPostmortem ends when 80% of the postmortem is filled in from the ledger, and the ledger's signatures are
// verified.
func (p *player) playPostmortem(ctx context.Context) error {
	var open []string
	const condition = "80% of the postmortem is filled in from the audit log"
	v, err := awaitResponse(ctx, p, ops.Call(ops.GetAfterAction, p.incident), condition, func(v *api.AfterAction) error {
		open = nil
		for _, item := range v.Items {
			if item.Filled != "ledger" {
				open = append(open, strings.ReplaceAll(item.Name, "_", " "))
			}
		}
		return notYetUnless(5*v.FromLedger >= 4*len(v.Items), "%d of %d items are filled in, and these are missing: %s",
			v.FromLedger, len(v.Items), strings.Join(open, ", "))
	})
	if err != nil {
		return err
	}
	p.printText("Andon has already drafted the postmortem, which begins like this:")
	lines := []string{"Postmortem: " + v.Title}
	for _, section := range document.Sections(v) {
		lines = append(lines, section.Title)
		for _, l := range section.Lines {
			lines = append(lines, "- "+l.Text)
		}
	}
	p.printQuote(strings.Join(lines[:min(len(lines), draftLines)], "\n"))
	p.printText("Andon filled in %d of the postmortem's %d items (%d%%) from the audit log. The team completes the rest:",
		v.FromLedger, len(v.Items), 100*v.FromLedger/len(v.Items))
	p.printItem("%s", strings.Join(open, ", "))
	p.printCommand("postmortems", "show", p.incident)

	report, err := p.verifyLedger(ctx)
	if err != nil {
		return fmt.Errorf("cannot verify the audit log: %w", err)
	}
	p.printText("Finally, Andon checks the audit log's signatures. None of its %d entries has been altered.", report.Size)
	p.printCommand("ledger", "verify")
	return nil
}

// verifyLedger checks an export of the ledger with the public key, as an auditor does.
func (p *player) verifyLedger(ctx context.Context) (ledger.Report, error) {
	key, err := ledger.ReadVerifier(config.LayoutOf(p.dataDir("control")).LedgerKey() + ".pub")
	if err != nil {
		return ledger.Report{}, err
	}
	export, err := ops.Call(ops.ExportLedger).Message.Open(ctx, p.admin)
	if err != nil {
		return ledger.Report{}, err
	}
	defer export.Body.Close()
	return ledger.VerifyExport(ctx, export.Body, key, ledger.VerifyOptions{})
}
