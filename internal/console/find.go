package console

import (
	"net/http"
	"net/url"
	"slices"
	"strings"

	"andon/api"
	"andon/correction"
	"andon/internal/lib/words"
	"andon/internal/ops"
	"andon/internal/ops/kinds"
)

func searchRoutes() []route {
	return []route{
		{"GET /find", (*visit).find},
	}
}

// hitsShown is how many results a search shows.
const hitsShown = 12

// hit is a result of the search.
type hit struct {
	Says, Kind string
	At         string // the address of its page; "" if it has none
	Command    string // shows a record that has no page
}

// findData is what was found by a name or an ID.
type findData struct {
	Words string
	Hits  []hit
}

// find lists the results of a search, the best one first. It never opens a result or acts on one.
func (v *visit) find() error {
	text := strings.TrimSpace(v.r.URL.Query().Get("q"))
	if plain := v.replaceSecrets(text); plain != text {
		return v.goTo("/find?q=" + url.QueryEscape(plain))
	}
	overview, err := v.counts()
	if err != nil {
		return err
	}
	hits, err := v.collectHits(strings.ToLower(text), overview.Points)
	if err != nil {
		return err
	}
	d := &findData{Words: text, Hits: hits[:min(len(hits), hitsShown)]}
	return v.around(http.StatusOK, "find", "", "Search", overview, d)
}

// collectHits searches for a text in lower case. An empty text finds all models and gateways.
func (v *visit) collectHits(text string, gateways []api.Point) ([]hit, error) {
	records, err := v.findRecords(text)
	if err != nil {
		return nil, err
	}
	models, err := v.findModels(text)
	if err != nil {
		return nil, err
	}
	hits := slices.Concat(records, models, findGateways(gateways, text))
	if text == "" {
		return hits, nil
	}
	hits = append(hits, findPages(text)...)
	for _, search := range []func(string) ([]hit, error){v.findIncidents, v.findCorrections, v.findCallers} {
		found, err := search(text)
		if err != nil {
			return nil, err
		}
		hits = append(hits, found...)
	}
	return removeRepeatedHits(hits), nil
}

// removeRepeatedHits keeps the first result for each address, because a record can match by its ID and by its text.
func removeRepeatedHits(hits []hit) []hit {
	seen := map[string]bool{}
	return slices.DeleteFunc(hits, func(h hit) bool {
		repeated := h.At != "" && seen[h.At]
		seen[h.At] = true
		return repeated
	})
}

// containsText reports whether a name contains a text that is in lower case.
func containsText(name, text string) bool { return strings.Contains(strings.ToLower(name), text) }

func (v *visit) findModels(text string) ([]hit, error) {
	list, err := fetchIfAllowed(v, ops.Call(ops.ListModels))
	if err != nil {
		return nil, err
	}
	matches := func(name string) bool { return containsText(name, text) }
	var hits []hit
	for _, model := range list.Models {
		if matches(model.Name) || slices.ContainsFunc(model.Aliases, matches) {
			stop := url.Values{"do": {"stop"}, "model": {model.Name}}
			hits = append(hits,
				hit{Says: "Stop " + model.Name + "…", At: "/corrections/new?" + stop.Encode()},
				hit{Says: model.Name, Kind: "model", At: linkToModel(model.Name)})
		}
	}
	return hits, nil
}

func findGateways(gateways []api.Point, text string) []hit {
	var hits []hit
	for _, gateway := range gateways {
		if containsText(gateway.Name, text) {
			hits = append(hits, hit{Says: gateway.Name, Kind: "gateway", At: linkToGateway(gateway.Name)})
		}
	}
	return hits
}

func (v *visit) findIncidents(text string) ([]hit, error) {
	request := ops.Call(ops.ListIncidents).With("kind", "all").With("limit", "10").With("q", text)
	list, err := fetchIfAllowed(v, request)
	if err != nil {
		return nil, err
	}
	var hits []hit
	for _, row := range list.Incidents {
		hits = append(hits, hit{
			Says: words.Shorten(row.Title, maxRowText),
			Kind: string(row.Severity) + ", " + string(row.Status),
			At:   kinds.Incident.Link(row.ID),
		})
	}
	return hits, nil
}

func (v *visit) findCorrections(text string) ([]hit, error) {
	request := ops.Call(ops.ListCorrections).
		With("order", "newest").
		With("brief", "true").
		With("limit", "10").
		With("q", text)
	list, err := fetchIfAllowed(v, request)
	if err != nil {
		return nil, err
	}
	var hits []hit
	for i := range list.Corrections {
		c := &list.Corrections[i]
		hits = append(hits, hit{
			Says: words.Shorten(c.Title(), maxRowText),
			Kind: c.ID + ", " + c.State,
			At:   kinds.Correction.Link(c.ID),
		})
	}
	return hits, nil
}

// findCallers offers to restrict the API keys, organizations and users whose names match.
func (v *visit) findCallers(text string) ([]hit, error) {
	list, err := fetchIfAllowed(v, ops.Call(ops.ListKeys))
	if err != nil {
		return nil, err
	}
	var hits []hit
	offer := func(field, name, kind string) {
		form := "/corrections/new?" + url.Values{field: {name}}.Encode()
		hits = append(hits, hit{Says: "Restrict " + name + "…", Kind: kind, At: form})
	}
	user := correction.FoldUser(text)
	for _, key := range list.Keys {
		if containsText(key.ID, text) {
			offer("key", key.ID, "API key of "+key.Org)
		}
		if containsText(key.Org, text) {
			offer("org", key.Org, "organization")
		}
		if key.User != "" && (containsText(key.User, text) || strings.Contains(correction.FoldUser(key.User), user)) {
			offer("user", key.User, "user of "+key.Org)
		}
	}
	return hits, nil
}
