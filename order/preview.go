package order

import (
	"encoding/base64"
	"encoding/binary"
	"fmt"
	"math"
	"slices"
	"time"

	"andon/internal/lib/slicesx"
)

// Preview is one gateway's answer to what a correction would have done to the traffic that it
// has recorded, and which running requests it would end now. Merge combines the answers of
// several gateways.
type Preview struct {
	Gateway    string `json:"gateway"`
	Pseudonyms string `json:"pseudonyms"` // id of the pseudonym key: gateways with the same id use the same pseudonyms, so their users can be compared

	Recorded int64     `json:"recorded"` // number of recorded requests that were checked
	Since    time.Time `json:"since,omitzero"`
	Until    time.Time `json:"until,omitzero"`
	Lost     int64     `json:"lost,omitzero"` // requests that are missing because the record was full

	KeptSince time.Time `json:"kept_since,omitzero"` // with a cutoff: when the gateway's records start, including those that it has left out

	Requests  int64 `json:"requests"`         // number of requests that it would have refused, limited or changed
	Reached   int64 `json:"reached"`          // requests in its scope, whether or not it changes anything for them
	Refused   int64 `json:"refused"`          // always refused
	Limited   int64 `json:"limited"`          // refused by the limit, as replayed
	Changed   int64 `json:"changed"`          // served, but not as asked
	Undecided int64 `json:"undecided"`        // requests for which the recorded data does not suffice to decide
	Already   int64 `json:"already"`          // of Requests: already refused, limited or cut by another correction
	Maybe     int64 `json:"maybe,omitzero"`   // with Others, of Requests: not in Already, but under limits, filters or clamps on sessions of other corrections
	Others    bool  `json:"others,omitempty"` // the correction is in force, and Already counts what other corrections refuse now

	LiveStreams int64 `json:"live_streams"` // running requests that it would end now

	CanceledJobs   int64 `json:"canceled_jobs,omitzero"`   // background jobs that it would cancel
	UncanceledJobs int64 `json:"uncanceled_jobs,omitzero"` // other background jobs that it may refuse, but may not be able to cancel

	Users  Sketch  `json:"users"`
	Orgs   Sketch  `json:"orgs"`
	Keys   Sketch  `json:"keys"`
	Models []Reach `json:"models,omitempty"`
	ByOrg  []Reach `json:"by_org,omitempty"` // the most affected
	ByKey  []Reach `json:"by_key,omitempty"` // the most affected keys, and all with a criticality

	Tools []ToolOffered `json:"tools,omitempty"` // tools that the correction names

	// AmbiguousTools were offered under the name SERVER_TOOL of a disabled MCP server, by clients that are not known to
	// name their tools that way. There are at most MaxToolUses.
	AmbiguousTools []string `json:"ambiguous_tools,omitempty"`

	Rules *RulePreview `json:"rules,omitempty"` // of a filter with built-in rules

	// For an instruction.
	Unseen     int64 `json:"unseen,omitzero"`     // requests in its scope that cannot carry it
	Found      []int `json:"found,omitempty"`     // indexes of the replacements whose text occurs in a recent system prompt
	Unsearched bool  `json:"unsearched,omitzero"` // the text of some recent system prompts was not kept

	Peaks []Peak `json:"peaks,omitempty"` // for a limit on requests per model: the highest number for each model

	Known   []Known  `json:"known,omitempty"`   // by dimension of the scope
	Unknown []string `json:"unknown,omitempty"` // what could not be judged, as text
	Notes   []string `json:"notes,omitempty"`   // assumptions behind the figures, as text

	Incomplete   bool `json:"incomplete,omitzero"`    // the record cannot show all calls that the correction reaches
	RefusedFirst bool `json:"refused_first,omitzero"` // of a limit: recorded calls in its scope never got to it
	ByEndpoint   bool `json:"by_endpoint,omitzero"`   // the counts consider what each request's endpoint can do
}

// Reach says how much of the traffic of an org, key or model a correction affects.
type Reach struct {
	Name        string `json:"name"`
	Org         string `json:"org,omitempty"` // of a key
	Criticality string `json:"criticality,omitempty"`
	Requests    int64  `json:"requests"` // affected requests
	Of          int64  `json:"of"`       // all requests

	// Only for models.
	NoReroute int64 `json:"no_reroute,omitzero"` // of Requests: at an endpoint that cannot use a fallback
	OwnFormat int64 `json:"own_format,omitzero"` // of the other Requests: with a body in the format of the model's maker

	// Of the Requests that can use a fallback. Those that an older release has recorded are in none of these.
	Chat       int64 `json:"chat,omitzero"`        // to Chat Completions
	ChatSchema int64 `json:"chat_schema,omitzero"` // of Chat: with a response format or a strict tool
	NotChat    int64 `json:"not_chat,omitzero"`    // to any other API
}

// ToolOffered says how many recorded requests offered a tool.
type ToolOffered struct {
	Name     string   `json:"name"`
	Requests int64    `json:"requests"`
	Similar  []string `json:"similar,omitempty"` // if none did: at most MaxSimilar similar tools that were offered
}

// MaxSimilar limits the similar tools in a ToolOffered.
const MaxSimilar = 8

// Peak is the largest number of requests for a model within one window of a limit.
type Peak struct {
	Model    string `json:"model"`
	Requests int64  `json:"requests"`
}

// Known says for how many recorded requests the value of a dimension is unknown.
type Known struct {
	Dimension string `json:"dimension"` // "countries", "attributes.plan", …
	Unknown   int64  `json:"unknown"`
}

// MaxReach limits the names in a list of a Preview.
const MaxReach = 200

// Sketch counts distinct values in limited memory: exactly up to SketchSize, and above that by
// an estimate from the smallest hashes (k minimum values), with a standard error of 1.6 %. The
// zero value is empty. It is not safe for concurrent use.
type Sketch struct {
	values []uint64 // ascending and distinct up to sorted, then in order of arrival
	sorted int
	full   bool // more than SketchSize values were added: only the smallest are kept
}

// SketchSize is the number of values up to which the count is exact.
const SketchSize = 4096

// Add counts a value, given as a uniformly distributed 64-bit hash.
func (s *Sketch) Add(hash uint64) {
	if s.full && hash >= s.values[SketchSize-1] {
		return
	}
	s.values = append(s.values, hash)
	if len(s.values) >= 4*SketchSize {
		s.settle()
	}
}

func (s *Sketch) settle() {
	if s.sorted == len(s.values) {
		return
	}
	s.values = slicesx.SortUnique(s.values)
	if len(s.values) > SketchSize {
		s.values, s.full = s.values[:SketchSize], true
	}
	s.sorted = len(s.values)
}

// Merge adds the values that another sketch has counted.
func (s *Sketch) Merge(o *Sketch) {
	o.settle()
	s.settle()
	a, b := s.values, o.values // both are in order, so the answers of many gateways need no sorting
	if includes(a, b) {        // callers spread their requests over the gateways
		s.full = s.full || o.full
		return
	}
	merged := make([]uint64, 0, min(len(a)+len(b), SketchSize))
	for len(a)+len(b) > 0 && len(merged) < SketchSize {
		switch {
		case len(b) == 0 || len(a) > 0 && a[0] < b[0]:
			merged, a = append(merged, a[0]), a[1:]
		case len(a) == 0 || b[0] < a[0]:
			merged, b = append(merged, b[0]), b[1:]
		default:
			merged, a, b = append(merged, a[0]), a[1:], b[1:]
		}
	}
	*s = Sketch{values: merged, sorted: len(merged), full: s.full || o.full || len(a)+len(b) > 0}
}

// includes reports whether a has all values of b. Both are ascending.
func includes(a, b []uint64) bool {
	for _, v := range a {
		if len(b) == 0 || b[0] < v {
			break
		}
		if b[0] == v {
			b = b[1:]
		}
	}
	return len(b) == 0
}

// Count returns the number of distinct values, and whether it is exact.
func (s *Sketch) Count() (n int64, exact bool) {
	s.settle()
	if !s.full {
		return int64(len(s.values)), true
	}
	return int64(math.Round(float64(SketchSize-1) / (float64(s.values[SketchSize-1]) / math.MaxUint64))), false
}

// MarshalText encodes the sketch in base64: a flag, then its hashes.
func (s Sketch) MarshalText() ([]byte, error) {
	s.values = slices.Clone(s.values)
	s.settle()
	b := make([]byte, 1, 1+8*len(s.values))
	if s.full {
		b[0] = 1
	}
	for _, v := range s.values {
		b = binary.BigEndian.AppendUint64(b, v)
	}
	return base64.StdEncoding.AppendEncode(nil, b), nil
}

// UnmarshalText parses the result of MarshalText. It refuses other data.
func (s *Sketch) UnmarshalText(text []byte) error {
	b, err := base64.StdEncoding.AppendDecode(nil, text)
	if err != nil || len(b)%8 != 1 || len(b) > 1+8*SketchSize || b[0] > 1 || b[0] == 1 && len(b) != 1+8*SketchSize {
		return fmt.Errorf("the preview's estimate of distinct callers is malformed")
	}
	*s = Sketch{full: b[0] == 1, values: slices.Grow([]uint64(nil), len(b)/8)}
	for b = b[1:]; len(b) > 0; b = b[8:] {
		v := binary.BigEndian.Uint64(b)
		if n := len(s.values); n > 0 && v <= s.values[n-1] {
			return fmt.Errorf("the preview's estimate of distinct callers has unsorted values")
		}
		s.values = append(s.values, v)
	}
	if s.full && s.values[SketchSize-1] == 0 {
		return fmt.Errorf("the preview's estimate of distinct callers is malformed")
	}
	s.sorted = len(s.values)
	return nil
}
