package api

import (
	"maps"
	"slices"
	"time"

	"andon/internal/lib/timex"
	"andon/internal/lib/words"
	"andon/order"
)

// DefaultSearchMatches is the number of matches after which a search without a limit stops.
const DefaultSearchMatches = 500

// TranscriptSearch asks which recorded sessions contain a text, or match a question.
type TranscriptSearch struct {
	Pattern  string `json:"pattern,omitempty"`  // a text of at most 1,024 bytes. As in filters, case and the amount of white space are ignored
	Question string `json:"question,omitempty"` // instead of pattern: the detector's policy, at most 16 KiB. A score of 0.5 is a match
	Detector string `json:"detector,omitempty"` // with question: the name of a chat detector without a format
	Since    string `json:"since,omitempty"`    // only sessions that were active since a time such as 2026-11-20T12:00:00Z, or a duration such as 24h; default: as long as gateways keep sessions
	Limit    int    `json:"limit,omitzero"`     // stop after this many matches, 1 to 10,000; default 500
	Preview  bool   `json:"preview,omitzero"`   // only count the sessions and estimate the tokens
	Incident string `json:"incident"`           // an open incident
	Reason   string `json:"reason"`             // for the audit log
}

// TranscriptMatches is the result of a search of transcripts. It is complete only if missing is empty.
type TranscriptMatches struct {
	Searched int                     `json:"searched"`        // sessions and subagents that were searched completely; 0 in a preview
	Total    int                     `json:"total"`           // sessions and subagents that gateways have listed
	Missing  []MissingRecord         `json:"missing"`         // the gaps. One without a gateway concerns the whole search
	Matches  []order.TranscriptMatch `json:"matches"`         // one for each session or subagent, newest first
	Tokens   int64                   `json:"tokens,omitzero"` // in a preview of a question: the detector's estimated input tokens

	Since    time.Time            `json:"since,omitzero"`     // the search covers the sessions that were active from then on, on all gateways, apart from its gaps; missing: unknown
	Until    time.Time            `json:"until,omitzero"`     // when the search began
	Gateways []TranscriptCoverage `json:"gateways,omitempty"` // those that have reported their coverage
}

// TranscriptCoverage says what a search of transcripts covers on one gateway, apart from its gaps.
type TranscriptCoverage struct {
	Gateway     string    `json:"gateway"`
	Since       time.Time `json:"since"`                 // the start that the search names, or else that of the time for which the gateway keeps sessions
	When        []string  `json:"when,omitempty"`        // the conditions that selected the requests to record in that period; missing: all were recorded
	HasErasures bool      `json:"has_erasures,omitzero"` // sessions of that period were erased with the data of their end users
}

// DescribeScope returns sentences that name the period of the search, and what was left out of it on purpose.
// formatTime formats the start of the period. The sentences contain conditions, so escape them for display.
func (m *TranscriptMatches) DescribeScope(formatTime func(time.Time) string) (sentences []string) {
	earliest := m.Since
	hasErasures := false
	gatewaysWith := map[string][]string{}
	for _, g := range m.Gateways {
		earliest = timex.Earlier(earliest, g.Since)
		hasErasures = hasErasures || g.HasErasures
		for _, when := range g.When {
			gatewaysWith[when] = append(gatewaysWith[when], g.Gateway)
		}
	}
	if !m.Since.IsZero() {
		period := "The search covers the sessions that were active since " + formatTime(m.Since)
		if m.Since.Sub(earliest) > time.Minute {
			period += ", and on some gateways since " + formatTime(earliest) + ". Earlier steps of these sessions may be missing"
		}
		sentences = append(sentences, period+".")
	}
	for _, when := range slices.Sorted(maps.Keys(gatewaysWith)) {
		sentences = append(sentences, "On "+words.Few(gatewaysWith[when], 5)+", the setting transcripts.when has limited recording to: "+when)
	}
	if hasErasures {
		sentences = append(sentences, "Some sessions of this period were erased with the data of their end users.")
	}
	return sentences
}

// DescribeCoverage says how many sessions were searched.
func (m *TranscriptMatches) DescribeCoverage() string {
	text := "Searched " + words.Number(int64(m.Searched)) + " of " + words.Number(int64(m.Total)) + " session"
	if m.Total != 1 {
		text += "s"
	}
	if len(m.Missing) > 0 {
		return text + ", with " + words.Plural(int64(len(m.Missing)), "gap") + "."
	}
	return text + "."
}

// DescribeFindings says how many sessions match. With a gap, it never claims that there are none.
func (m *TranscriptMatches) DescribeFindings() string {
	found := "Found " + words.Plural(int64(len(m.Matches)), "matching session")
	switch {
	case len(m.Missing) == 0 && len(m.Matches) == 0:
		return "No matches."
	case len(m.Missing) == 0:
		return found + "."
	case len(m.Matches) == 0:
		return "The search is incomplete, so it is unknown whether any session matches."
	}
	return found + ". The search is incomplete, so there may be more."
}
