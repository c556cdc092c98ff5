package console

import (
	"net/url"
	"slices"
	"testing"

	"andon/api"
	"andon/order"
)

func TestRelatedCallers_Preselection(t *testing.T) {
	for _, c := range []struct {
		name, user, trait string
		subjects          int64
		want              bool
	}{
		{"same prompt", "~00112233445566aa", order.TraitPrompt, 1, true},
		{"same filter", "~00112233445566aa", order.TraitFilter, 40, true},
		{"same network", "~00112233445566aa", order.TraitNetwork, 1, false},
		{"whole API key", "", order.TraitPrompt, 1, false},
		{"search from a whole organization", "~00112233445566aa", order.TraitPrompt, 40, false},
	} {
		caller := api.RelatedCaller{Key: "k-1", User: c.user, Shares: []api.Shared{{Kind: c.trait, Links: true}}}
		d := relatedData{List: api.RequestList{Like: &api.Likeness{Subjects: c.subjects, Callers: []api.RelatedCaller{caller, caller}}}}
		if rows := d.listRows(); len(rows) != 1 || rows[0].Selected != c.want {
			t.Errorf("%s: got %d rows, selected %v", c.name, len(rows), rows[0].Selected)
		}
	}
}

func TestRelatedCallers_BlockNeverMixesOrganizations(t *testing.T) {
	callers := []string{"~00112233445566aa acme", "~00112233445566bb big corp", "k-1 big corp"}
	for group, want := range map[string]string{
		"":              "",
		"user globex":   "",
		"user big corp": "/corrections/new?do=block&incident=i-1&org=big+corp&user=~00112233445566bb",
		"key big corp":  "/corrections/new?do=block&incident=i-1&key=k-1&org=big+corp",
	} {
		d := newRelatedSearch(url.Values{"like": {"i-1"}})
		d.Form.Values = url.Values{"caller": slices.Clone(callers), "group": {group}}
		if got, err := d.blockAddress(); got != want || (err != nil) != (want == "") {
			t.Errorf("group %q: got %q, %v; want %q", group, got, err, want)
		}
	}
}
