package state

import (
	"go/ast"
	"go/parser"
	"go/token"
	"path/filepath"
	"reflect"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"
)

// TestEachTypeIsDeclaredOnce looks for constants that name a type of ledger entry, in package entry
// and in those whose entries this package applies to the state.
func TestEachTypeIsDeclaredOnce(t *testing.T) {
	seen := map[string]bool{}
	for _, d := range declarations {
		if seen[d.kind()] {
			t.Errorf("%s is declared twice", d.kind())
		}
		seen[d.kind()] = true
	}
	name := regexp.MustCompile(`^[a-z_]+\.[a-z_]+$`)
	found := 0
	for _, dir := range []string{"../entry", "../../domain/execution/custody", "../../domain/monitoring/incident", "../../../ledger", "../../../playbook"} {
		files, err := filepath.Glob(filepath.Join(dir, "*.go"))
		if err != nil {
			t.Fatal(err)
		}
		for _, file := range files {
			f, err := parser.ParseFile(token.NewFileSet(), file, nil, parser.SkipObjectResolution)
			if err != nil {
				t.Fatal(err)
			}
			for _, d := range f.Decls {
				g, ok := d.(*ast.GenDecl)
				if !ok || g.Tok != token.CONST {
					continue
				}
				for _, spec := range g.Specs {
					v := spec.(*ast.ValueSpec)
					for i := range v.Values {
						lit, ok := v.Values[i].(*ast.BasicLit)
						if !ok || lit.Kind != token.STRING {
							continue
						}
						text, err := strconv.Unquote(lit.Value)
						if err != nil || !name.MatchString(text) || !strings.HasPrefix(v.Names[i].Name, "Type") && !strings.HasPrefix(text, "run.") {
							continue
						}
						if found++; !seen[text] {
							t.Errorf("%s: %s has no declaration", file, v.Names[i].Name)
						}
					}
				}
			}
		}
	}
	if found < 120 {
		t.Errorf("only %d constants were found", found)
	}
}

// aboutNone are the types of entries that belong to the record of no correction, incident, case,
// restoration, decision, list or request for approval.
// The correction of a drill is none that operators see. personal.erased has only commitments; the
// timeline shows the note as erased.
const aboutNone = `
terms.accepted key.created key.rotated key.reinstated app.registered app.removed point.joined point.described point.removed point.left point.mode_changed point.recording_changed
operator.created operator.token_replaced operator.removed operator.roles_changed operator.password_set operator.password_removed
operator.proved operator.enrolled operator.readmitted operator.renamed passkey.registered passkey.used passkey.deleted
operator.slack_linked operator.slack_unlinked alert.added alert.deleted
change.recorded actuator.interrupted actuator.resumed
failover.began failover.ended failover.retried outage.began outage.checked outage.ended outage.fallback_judged
usage_source.failing usage_source.recovered usage_source.coverage usage_source.blind usage_source.counting
plan.applied plan.addresses plan.waived plan.waiver_withdrawn
join_token.created join_token.revoked credential.issued credential.renewed credential.revoked
ca.announced ca.withdrawn ca.gateway_moved ca.withdrawal_overdue ca.certificate_ending signer.chosen signer.rotated signer.revoked ledger.rekeyed
retention.without_prompts retention.noticed retention.observed retention.store_set retention.clock_confirmed personal.erased user.looked_up user.erased
witness.known witness.alarmed witness.forked concern.raised concern.status concern.message appeal.received legal_order.recorded legal_order.closed
custody.leak_recorded custody.leak_withdrawn
gateway.alarmed gateway.settled alarm.raised roster.gap roster.taken alert.disabled alert.enabled backup.reserved backup.warning_dismissed
drill.started drill.ordered drill.lifted drill.finished drill.scored drill.detour drill.reminded
`

// TestEachTypeSaysWhatItIsAbout keeps a new type of entry from missing in timelines and exports.
func TestEachTypeSaysWhatItIsAbout(t *testing.T) {
	none := strings.Fields(aboutNone)
	for _, d := range declarations {
		event := reflect.ValueOf(d).Elem()
		says := !event.FieldByName("About").IsNil() || !event.FieldByName("Mentions").IsNil()
		if listed := slices.Contains(none, d.kind()); says && listed {
			t.Errorf("%s says what it is about: take it out of aboutNone", d.kind())
		} else if !says && !listed {
			t.Errorf("%s does not say what it is about: give it About or Mentions, or add it to aboutNone", d.kind())
		}
	}
}
