package app

import (
	"slices"
	"strings"
	"testing"
	"time"

	"andon/api"
	"andon/internal/control/core"
	"andon/internal/control/state"
	"andon/internal/domain/monitoring/triage"
	"andon/internal/lib/testx/bubble"
	"andon/plan"
)

func TestConsoleTriage_FromReportToBlock(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		in := install(t)
		request := in.sendCampaign(3)
		in.sendPublicReport(request)
		in.colleague("approver-1", "approver").opens("/triage/t-1").reads("Only a responder or a commander").misses("Block these")

		v := in.colleague("oncall-1", "responder").opens("/triage/t-1").reads("It gave a recipe.", "Reported request Request "+request)
		v.presses("Open incident", "title", "Recipes leak", "harm", "unknown").reads("Nothing was changed").keeps("title", "Recipes leak")
		v.presses("Open incident", "harm", "rights").reads("Recipes leak", "SEV-2", "It gave a recipe.", "Similar prompt")
		if v.at.Path != "/incidents/i-1/investigation" {
			t.Fatalf("the new incident opens on %s", v.at)
		}
		v.presses("Add cause", "text", "A new version", "confidence", "NaN").reads("from 0 to 100").keeps("text", "A new version")
		v.presses("Add cause", "confidence", "70", "for", "It began today").reads("70%", "For: It began today")
		v.presses("Save cause", "status", "confirmed", "reason", "Reproduced").reads("A new version Confirmed")

		q := v.presses("Block these 3 users").at.Query()
		if v.at.Path != "/corrections/new" || len(q) != 4 || len(q["user"]) != 3 || q.Get("do") != "block" || q.Get("org") != "initech" || q.Get("incident") != "i-1" {
			t.Errorf("the button leads to %s", v.at)
		}
		v.opens("/incidents/i-1/investigation").presses("Block these 3 users", "caller", "").reads("Select at least one caller")

		v.opens("/triage/t-1").reads("View incident i-1")
	})
}

// makeOldEnoughToMute acts as if a source had first sent a type of signal eight days ago. The clock cannot advance
// instead, because the gateway runs in real time.
func (in *installation) makeOldEnoughToMute(signalType, source string) {
	in.t.Helper()
	_, err := in.a.control.Execute(bounded(in.t), core.System, func(_ *state.State, now time.Time) ([]core.Draft, error) {
		in.a.control.Update(func(s *state.State) {
			s.Triage().RecordArrival(now.AddDate(0, 0, -8), triage.Kind{Source: source, Type: signalType}, nil)
		})
		return nil, nil
	})
	if err != nil {
		in.t.Fatal(err)
	}
}

func TestConsoleTriage_MuteCloseAndReopen(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		in := install(t)
		in.sendPublicReport("r-unknown")
		v := in.colleague("oncall-1", "responder").opens("/triage").follows("harmful").reads("The ID may be wrong")
		v.follows("Mute similar cases").reads("cannot be muted during its first week")
		in.post("/signals", `{"type":"misuse","source":"watch","title":"Spam","severity":"SEV-4"}`)
		in.makeOldEnoughToMute("misuse", "watch")
		v.opens("/triage/t-2").follows("Mute similar cases").presses("Mute alerts", "reason", "Known spam").reads("Known spam").presses("Unmute").reads("Nothing is muted")
		v.opens("/triage/t-1").presses("Save assessment", "text", "Harmless").reads("Triaged")
		v.presses("Close case").misses("Closed:").presses("Close case", "reason", "false_positive").reads("Closed: false positive").presses("Reopen case", "reason", "It came back").reads("Open an incident")
	})
}

func TestConsoleNotices_EditedNoticeReplacesDraft(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		in, desk := install(t), newInbox(t)
		in.team(func(p *plan.Plan) {
			p.Contacts = append(p.Contacts, plan.Contact{Name: "desk", Orgs: []string{"acme"}, Channels: []plan.Channel{{Kind: "webhook", Address: desk.URL}}})
		}, map[string]string{})
		in.expect("before the stop", 200, in.d.CallerKey, "sim-large")
		in.recorded("model=sim-large", 1)
		in.post("/incidents", `{"title":"Wrong doses"}`)
		in.post("/corrections?hold_down=override", strings.Replace(stopOfLarge, "{", `{"incident":"i-1",`, 1))
		toCustomers := func() []api.Notice {
			var list api.NoticeList
			in.command(in.a.OperatorToken, "GET", "/notices", "", &list)
			return slices.DeleteFunc(list.Notices, func(n api.Notice) bool { return n.Audience != "customers" })
		}
		in.eventually("a notice to customers is drafted", func() bool { return len(toCustomers()) > 0 })

		v := in.visitor(in.a.control.LocalLink(firstOperator, false)).opens("/incidents/i-1/notices").reads("Notice to customers")
		late := in.visitor(in.a.control.LocalLink(firstOperator, false)).opens("/incidents/i-1/notices")
		v.presses("Approve and send", "subject", "Outage", "text", " ").reads("needs text").keeps("subject", "Outage")
		v.presses("Approve and send", "text", "Hello {you}.", "next", "1h").reads("Outage", "no mail server is configured")
		late.presses("Approve and send", "text", "A second version").reads("can no longer be sent", "A second version")
		all := toCustomers()
		if len(all) != 2 {
			t.Fatalf("want the draft and its replacement: %+v", all)
		}
		sent, draft := all[0], all[1]
		if draft.State != "withdrawn" || sent.ReleasedAt.IsZero() || sent.NextUpdate.IsZero() || sent.Recipients != draft.Recipients || sent.Subject != "Outage" || strings.Contains(sent.Text, "{you}") {
			t.Errorf("draft %+v, sent %+v", draft, sent)
		}
		v.opens("/incidents/i-1/notices").follows("New notice").presses("Preview", "to", "desk", "text", "Fixed soon").presses("Send to 1 contact")
		v.opens("/notices").follows("Fixed soon").reads("desk")
	})
}
