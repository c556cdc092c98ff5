package console

import (
	"encoding/json/v2"
	"regexp"
	"testing"

	"andon/api"
	"andon/correction"
	"andon/internal/domain/monitoring/incident"
	"andon/playbook"
)

func TestNoPageSaysZeroForAReachThatIsNotKnown(t *testing.T) {
	zero := regexp.MustCompile(`\b0 (%|recorded)|(recorded|minute|keys|users) 0\b`)
	c := correction.Correction{ID: "c-1", Kind: correction.Access, Params: correction.Params{Mode: "block"}, Scope: correction.Scope{Models: []string{"sim-large"}}, Reason: "r"}
	for why, undecided := range map[string]int64{"what the filter would match": 39, "past requests of these sessions": 0} {
		none := new(int64)
		p := &api.Preview{Coverage: api.Coverage{Points: 1, Answered: 1, Recorded: 39}, Requests: none, Refused: none, Users: none, Keys: none, Already: none,
			ShareOfTraffic: new(0.0), Undecided: &undecided, Incomplete: undecided == 0, Unknown: []string{why}}
		option := api.DecisionOptionSeen{}
		option.N, option.Title, option.Seen.Each = 1, "filter", []incident.Effect{{Reach: incident.Reach{Share: new(float64(undecided) / 39), Users: none, Unknown: p.Unknown}}}
		decision := api.DecisionRecord{Options: []api.DecisionOptionSeen{option}}
		decision.ID, decision.State = "d-1", incident.DecisionOpen
		share := map[bool]string{true: "Impact At most 100%", false: "Impact Unknown"}[undecided > 0]
		a := answers{"/overview": silentFleet(), "/corrections/preview": p, "/operators": api.OperatorList{}, "/decisions/d-1": decision,
			"/playbooks/leak":          api.PlaybookView{Playbook: playbook.Playbook{Name: "leak", StopGap: &playbook.StopGap{Corrections: []correction.Correction{c}}, Steps: []playbook.Step{{Name: "block", Correction: &c}}}},
			"/corrections/c-1":         api.Correction{Correction: c, State: "active", Hits: &api.Hits{Calls: 14}},
			"/corrections/c-1/preview": api.ChangePreview{ID: "c-1", Now: api.Standing{Reach: p}},
			"/proposals/threats":       api.ThreatList{}, "/models": api.ModelList{Models: []api.Model{{Name: "sim-large"}}}, "/authority/ask": api.AuthorityAnswer{},
			"/proposals": `{"proposals":[{"rank":1,"correction":` + jsonOf(t, c) + `,"preview":` + jsonOf(t, p) + `}]}`}
		for path, want := range map[string][]string{
			"/playbooks/leak?do=stop-gap": {"impact is unknown", why},
			"/playbooks/leak":             {"impact is unknown", why},
			"/corrections/c-1/lift":       {"is not known", why, "14 requests"},
			"/stop?do=stop&model=large":   {"This preview does not show " + why},
			"/decisions/d-1":              {share},
			"/decisions/d-1?option=1":     {share, why},
		} {
			page := a.page(t, path)
			if says(t, page, want...); zero.MatchString(page) {
				t.Errorf("%s says %q without knowing %s: %s", path, zero.FindString(page), why, page)
			}
		}
	}
}

func jsonOf(t *testing.T, v any) string {
	t.Helper()
	data, err := json.Marshal(v)
	if err != nil {
		t.Fatal(err)
	}
	return string(data)
}
