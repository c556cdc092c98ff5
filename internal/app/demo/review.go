package demo

import (
	"context"
	"fmt"
	"net/http"
	"strings"

	"andon/api"
	"andon/internal/app/config"
	"andon/internal/domain/recovery/afteraction/document"
	"andon/ledger"
)

// draftLines is how much of the review is shown.
const draftLines = 10

// review ends when four fifths of the review are filled from the ledger, and the ledger verifies.
func (p *play) review(ctx context.Context) error {
	var open []string
	v, err := await(ctx, p, "/after-actions/"+p.incident, "80% of the postmortem is filled in from the audit log", func(v *api.AfterAction) error {
		open = nil
		for _, item := range v.Items {
			if item.Filled != "ledger" {
				open = append(open, strings.ReplaceAll(item.Name, "_", " "))
			}
		}
		return unless(5*v.FromLedger >= 4*len(v.Items), "%d of %d items are filled in, and these are missing: %s", v.FromLedger, len(v.Items), strings.Join(open, ", "))
	})
	if err != nil {
		return err
	}
	p.say("Andon has already drafted the postmortem, which begins like this:")
	lines := []string{"Postmortem: " + v.Title}
	for _, section := range document.Sections(v) {
		lines = append(lines, section.Title)
		for _, l := range section.Lines {
			lines = append(lines, "- "+l.Text)
		}
	}
	p.quote(strings.Join(lines[:min(len(lines), draftLines)], "\n"))
	p.say("Andon filled in %d of the postmortem's %d items (%d%%) from the audit log. The team completes the rest:", v.FromLedger, len(v.Items), 100*v.FromLedger/len(v.Items))
	p.item("%s", strings.Join(open, ", "))
	p.command("postmortems", "show", p.incident)

	report, err := p.verifyLedger(ctx)
	if err != nil {
		return fmt.Errorf("cannot verify the audit log: %w", err)
	}
	p.say("Finally, Andon checks the audit log's signatures. None of its %d entries has been altered.", report.Size)
	p.command("ledger", "verify")
	return nil
}

// verifyLedger checks an export of the ledger with the public key, as an auditor does.
func (p *play) verifyLedger(ctx context.Context) (ledger.Report, error) {
	key, err := ledger.ReadVerifier(config.LayoutOf(p.data("control")).LedgerKey() + ".pub")
	if err != nil {
		return ledger.Report{}, err
	}
	export, err := p.admin.Send(ctx, http.MethodGet, "/ledger/export", nil, nil)
	if err != nil {
		return ledger.Report{}, err
	}
	defer export.Body.Close()
	return ledger.VerifyExport(ctx, export.Body, key, ledger.VerifyOptions{})
}
