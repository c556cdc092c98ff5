package order

import (
	"cmp"
	"crypto/sha256"
	"encoding/binary"
	"strings"
	"time"

	"andon/internal/domain/monitoring/mark"
)

// The subjects of questions about requests that gateways have recorded.
const (
	SubjectRequests = "andon.requests" // control → gateways, request RequestsAsk → Requests
	SubjectTraffic  = "andon.traffic"  // control → gateways, request TrafficAsk → Traffic
)

// The outcomes of a recorded request. Each request has one.
const (
	OutcomeServed     = "served"      // as it was asked for
	OutcomeChanged    = "changed"     // served, after a correction changed the request
	OutcomeFallback   = "fallback"    // another model answered
	OutcomeRefused    = "refused"     // by a correction, a limit, the on_stale setting or a revoked key
	OutcomeCut        = "cut"         // ended while it ran, for the same reasons
	OutcomeFailed     = "failed"      // the provider reported a failure, broke off or was not reached
	OutcomeClientGone = "client_gone" // its client disconnected first
)

// Outcomes lists the outcomes.
var Outcomes = []string{OutcomeServed, OutcomeChanged, OutcomeFallback, OutcomeRefused, OutcomeCut, OutcomeFailed, OutcomeClientGone}

// The troubles of a recorded request, which its outcome does not show.
const (
	TroubleEmpty   = "empty"   // the response ended normally, but had no content
	TroubleStalled = "stalled" // its client left after the provider had made no progress for ten seconds or more
)

// DescribeTrouble returns a trouble as a sentence, or "" if there is none.
func DescribeTrouble(trouble string) string {
	switch trouble {
	case TroubleEmpty:
		return "The provider's response was empty."
	case TroubleStalled:
		return "The caller left after the provider had made no progress for 10 seconds or more."
	}
	return ""
}

// RecordedRequest is a request that has ended, as its gateway has recorded it. It has no prompt,
// no answer and no end user's name.
type RecordedRequest struct {
	ID           string    `json:"id"`
	At           time.Time `json:"at"`      // when it ended
	TookMS       int64     `json:"took_ms"` // since it began
	Gateway      string    `json:"gateway"`
	Model        string    `json:"model"`
	Version      string    `json:"version,omitempty"`
	ServedBy     string    `json:"served_by,omitempty"` // the model that answered instead
	Org          string    `json:"org,omitempty"`
	Key          string    `json:"key,omitempty"`
	User         string    `json:"user,omitempty"` // a pseudonym
	Outcome      string    `json:"outcome"`
	Status       int       `json:"status,omitempty"` // HTTP status of its answer
	Code         string    `json:"code,omitempty"`   // of the gateway's error or of a problem at the provider, if no correction caused it
	Corrections  []string  `json:"corrections,omitempty"`
	Shadows      []string  `json:"shadows,omitempty"` // corrections in shadow mode that would have affected it
	InputTokens  int64     `json:"input_tokens,omitempty"`
	OutputTokens int64     `json:"output_tokens,omitempty"`
	TraceID      string    `json:"trace_id,omitempty"` // from the caller's traceparent header, or of the span that the gateway has exported

	ProviderID string `json:"provider_id,omitempty"` // the provider's ID of the response; of a stored one only for roles that may read transcripts
	IsStored   bool   `json:"stored,omitzero"`       // the request used or made a conversation that the provider stores

	ServedVersion string `json:"served_version,omitempty"` // the model that the provider named in its response
	SystemPrompt  string `json:"system_prompt,omitempty"`  // a keyed hash of the system prompt, as the application sent it

	Declined *bool `json:"declined,omitzero"` // whether the model declined to answer; missing: the response was not checked

	Marks []string `json:"marks,omitempty"` // declined, malformed or truncated, as far as the response was checked

	Trouble string `json:"trouble,omitempty"` // empty or stalled; missing: neither

	Cost        *float64 `json:"cost,omitempty"`     // US dollars at the current price of the model that served it; missing: no price
	IsEstimated bool     `json:"estimated,omitzero"` // the provider reported no usage, so cost is an estimate

	Session         string       `json:"session,omitempty"`         // the agent session that it belongs to
	Tools           []CalledTool `json:"tools,omitempty"`           // the tool calls in the provider's response, also if they did not reach the caller
	ToolsIncomplete bool         `json:"tools_incomplete,omitzero"` // the response had tool calls that Tools lacks

	Repeated bool  `json:"repeated,omitzero"` // its tool calls and their arguments equal the previous ones that this gateway saw in the session
	Folded   int64 `json:"folded,omitzero"`   // in a folded timeline, how many requests with the same calls it stands for, including itself

	// Hook is set if this is a check from an agent's hook, and no model was called: claude-code, codex, gemini-cli,
	// copilot-cli or anthropic. Tools then has the checked calls, and is empty for a prompt.
	Hook string `json:"hook,omitempty"`
}

// IsDeclined reports whether the model is known to have declined the request.
func (r *RecordedRequest) IsDeclined() bool { return r.Declined != nil && *r.Declined }

// RequestCaller is who made some of the requests that were asked for.
type RequestCaller struct {
	Org       string    `json:"org,omitempty"`
	Key       string    `json:"key,omitempty"`
	User      string    `json:"user,omitempty"` // a pseudonym
	Requests  int64     `json:"requests"`
	NotServed int64     `json:"not_served"` // refused, cut or failed
	Last      time.Time `json:"last"`

	App   string  `json:"app,omitempty"`  // the application that the API key belongs to
	Spend float64 `json:"spend,omitzero"` // US dollars at the current prices
}

// Hash identifies the caller in a Sketch. It is the same at every gateway.
func (c RequestCaller) Hash() uint64 {
	sum := sha256.Sum256([]byte(c.Org + "\x00" + c.Key + "\x00" + strings.TrimPrefix(c.User, "~")))
	return binary.BigEndian.Uint64(sum[:])
}

// Bounds of a gateway's answer.
const (
	MaxRecordedRequests = 501 // a page, and one that says whether there are more
	MaxRequestCallers   = 1000
	MaxTrafficSlots     = 1500
)

// MaxSearchBudget limits RequestsAsk.BudgetMS, so that a search ends before clients and proxies give up.
const MaxSearchBudget = 30 * time.Second

// RequestsAsk asks for recorded requests. Each value that is set has to match.
type RequestsAsk struct {
	Model      string       `json:"model,omitempty"`    // that was called
	Answered   bool         `json:"answered,omitempty"` // Model is instead the one that answered, also as a fallback, or its base model
	Org        string       `json:"org,omitempty"`
	Who        string       `json:"who,omitempty"` // a key, a user's pseudonym or name, or a request
	Outcomes   []string     `json:"outcomes,omitempty"`
	Correction string       `json:"correction,omitempty"` // that affected it, also in shadow mode
	Since      time.Time    `json:"since"`                // requests that ended then or later
	After      RequestPlace `json:"after,omitzero"`       // only those that follow this one
	Oldest     bool         `json:"oldest,omitempty"`     // the oldest first
	Limit      int          `json:"limit"`                // at most MaxRecordedRequests
	TraceID    string       `json:"trace_id,omitempty"`   // 32 hexadecimal digits

	Usage *UsageAsk `json:"usage,omitempty"`
	Until time.Time `json:"until,omitzero"` // requests that ended before then

	Sessions *SessionsAsk `json:"sessions,omitempty"`

	Report *ReportAsk `json:"report,omitempty"` // replaces the rest of the question

	Scripts *ScriptsAsk `json:"scripts,omitempty"` // replaces the rest of the question

	Version string        `json:"version,omitempty"` // the configured or the served version
	Change  *ChangeFilter `json:"change,omitzero"`
	Prompts *PromptsAsk   `json:"prompts,omitzero"` // replaces the rest of the question

	Declined bool `json:"declined,omitzero"` // only requests that the model declined

	Mark mark.Mark `json:"mark,omitempty"` // only responses with this mark of mark.Checked

	// IDs selects the requests with these IDs, or whose responses have them, sealed or not. An empty list selects none.
	IDs []string `json:"ids,omitzero"`

	Tool string `json:"tool,omitempty"` // a tool that the response called, or a prefix and a star

	// OrCorrections are further corrections of which one may have affected the request instead of Correction.
	OrCorrections []string `json:"or_corrections,omitempty"`

	// BudgetMS is how long a gateway may go on searching, from its newest records back into its files. Without it,
	// a search reads only the records in memory.
	BudgetMS   int64     `json:"budget_ms,omitzero"`
	FilesSince time.Time `json:"files_since,omitzero"` // no earlier request can match, so earlier files need not be read

	// Cutoffs leaves out the requests that ClickHouse has answered for.
	Cutoffs Cutoffs `json:"cutoffs,omitempty"`
	// Cutoff leaves out earlier requests, as Since does, but does not move the slots of Usage. A gateway sets it to
	// its own entry of Cutoffs.
	Cutoff time.Time `json:"-"`

	// Export asks the gateways that it names for a page of all their records, including those on
	// disk, in the order in which they were recorded.
	Export map[string]ExportPlace `json:"export,omitempty"`

	Compare *CompareAsk `json:"compare,omitzero"` // asks for a Comparison instead of requests

	Origins *OriginsAsk `json:"origins,omitzero"` // asks for Origins instead of requests

	Matching *MatchingAsk `json:"matching,omitzero"` // replaces the rest of the question
}

// FindMark returns the mark that the question selects, or "".
func (q *RequestsAsk) FindMark() mark.Mark {
	if q.Declined {
		return mark.Declined
	}
	return q.Mark
}

// Start returns the time from which a complete answer needs records; zero if the question has no start.
func (q *RequestsAsk) Start() time.Time {
	if q.Change != nil && q.Change.Began.After(q.Since) {
		return q.Change.Began
	}
	return q.Since
}

// ExportPlace is where an export continues in a gateway's records. The zero value is the beginning.
type ExportPlace struct {
	Segment uint64 `json:"segment"`
	Row     int    `json:"row"`
}

// RequestPlace is the place of a request in a list by time.
type RequestPlace struct {
	At time.Time `json:"at"`
	ID string    `json:"id"`
}

// Place returns the request's place.
func (r *RecordedRequest) Place() RequestPlace { return RequestPlace{r.At, r.ID} }

// Compare orders places by time, then by id.
func (p RequestPlace) Compare(o RequestPlace) int {
	if n := p.At.Compare(o.At); n != 0 {
		return n
	}
	return strings.Compare(p.ID, o.ID)
}

// Requests is a gateway's answer to RequestsAsk.
type Requests struct {
	Gateway  string            `json:"gateway"`
	Why      string            `json:"why,omitempty"`      // why it has none
	Since    time.Time         `json:"since,omitzero"`     // from then on it has all requests
	Deleted  bool              `json:"deleted,omitempty"`  // it had earlier ones, and has deleted them
	Unlisted bool              `json:"unlisted,omitempty"` // it still has earlier ones, which the first release recorded without their ids
	Lost     int64             `json:"lost,omitempty"`     // requests since its start that it could not record
	Total    int64             `json:"total"`              // how many match, apart from After
	Requests []RecordedRequest `json:"requests"`
	Callers  []RequestCaller   `json:"callers"` // of all that match: the MaxRequestCallers with the most requests
	Distinct int64             `json:"distinct"`

	Next *ExportPlace `json:"next,omitzero"` // of an export; nil after its last page

	Unread     bool      `json:"unread,omitzero"`      // with Deleted: it still has records before Since, but the budget did not allow reading them
	Reached    time.Time `json:"reached,omitzero"`     // of an export: when the last request ended that this page has looked at
	AllCallers *Sketch   `json:"all_callers,omitzero"` // the Hash of every caller, if Callers lacks some

	Usage *RecordedUsage `json:"usage,omitempty"` // if it was asked for; then there are no Requests, and Callers only with Who

	Sessions *SessionTotals `json:"sessions,omitempty"` // if they were asked for; then there are no Callers

	Report *Report `json:"report,omitempty"` // from the gateway that RequestsAsk.Report names

	Scripts *Scripts `json:"scripts,omitempty"` // if they were asked for

	Change  *ChangeCounts `json:"change,omitzero"`  // if the gateway has applied a filter for a change or a version
	Prompts *Prompts      `json:"prompts,omitzero"` // if they were asked for, and the gateway compares system prompts

	// Unchecked is set if the gateway has applied RequestsAsk.Declined or Mark. It counts the responses that pass the other
	// filters, but were not checked.
	Unchecked *int64 `json:"unchecked,omitzero"`

	// ToolsIncomplete is set if the gateway has applied RequestsAsk.Tool. It counts the requests that do not match, but
	// whose records lack some tool calls.
	ToolsIncomplete *int64 `json:"tools_incomplete,omitzero"`

	HasIDs bool              `json:"has_ids,omitzero"` // the gateway has applied RequestsAsk.IDs
	Sealed map[string]string `json:"sealed,omitempty"` // the provider's ID for each sealed one among them

	Comparison *Comparison `json:"comparison,omitzero"` // if it was asked for

	Origins *Origins `json:"origins,omitzero"` // if it was asked for

	Matching *Matching `json:"matching,omitzero"` // if it was asked for
}

// TrafficAsk asks how many requests have ended, by model, outcome and time.
type TrafficAsk struct {
	Model string    `json:"model,omitempty"` // "": all
	Since time.Time `json:"since"`           // start of the first slot
	Slot  int       `json:"slot"`            // seconds: 10, or a multiple of 60
	Slots int       `json:"slots"`           // at most MaxTrafficSlots

	Baseline *BaselineAsk `json:"baseline,omitempty"`

	// Deliver makes a gateway send its signals traffic.calls at once. It answers without counts,
	// when the control plane has stored them.
	Deliver bool `json:"deliver,omitzero"`

	// Counter asks instead for the gateway's own counts under the limit that counts under this name.
	Counter string `json:"counter,omitempty"`
}

// Traffic is a gateway's answer to TrafficAsk.
type Traffic struct {
	Gateway string         `json:"gateway"`
	Why     string         `json:"why,omitempty"`     // why it has none
	Since   time.Time      `json:"since,omitzero"`    // from then on it has counted all requests
	Deleted bool           `json:"deleted,omitempty"` // it had counted earlier ones, and has deleted the counts
	Lost    int64          `json:"lost,omitempty"`    // requests since its start that it could not count
	Models  []ModelTraffic `json:"models"`

	Baseline *StageCounts `json:"baseline,omitempty"` // if it was asked for, and the gateway records calls

	Buckets []BucketCount `json:"buckets,omitempty"` // for TrafficAsk.Counter: at most MaxBucketCounts, the fullest first
}

// MaxBucketCounts limits Traffic.Buckets.
const MaxBucketCounts = 1000

// BucketCount is what one gateway has counted for one caller of a limit.
type BucketCount struct {
	Hash [16]byte `json:"hash"`
	Used int64    `json:"used"`
}

// ModelTraffic counts the requests for one model that have ended. Each list has one number for
// each slot; a list of zeros is left out.
type ModelTraffic struct {
	Model      string  `json:"model"`
	Served     []int64 `json:"served,omitempty"`
	Changed    []int64 `json:"changed,omitempty"`
	Fallback   []int64 `json:"fallback,omitempty"`
	Refused    []int64 `json:"refused,omitempty"`
	Cut        []int64 `json:"cut,omitempty"`
	Failed     []int64 `json:"failed,omitempty"`
	ClientGone []int64 `json:"client_gone,omitempty"`
}

// Of returns the list of an outcome; nil for any other word.
func (m *ModelTraffic) Of(outcome string) *[]int64 {
	switch outcome {
	case OutcomeServed:
		return &m.Served
	case OutcomeChanged:
		return &m.Changed
	case OutcomeFallback:
		return &m.Fallback
	case OutcomeRefused:
		return &m.Refused
	case OutcomeCut:
		return &m.Cut
	case OutcomeFailed:
		return &m.Failed
	case OutcomeClientGone:
		return &m.ClientGone
	}
	return nil
}

// Sum returns how many requests ended in one of these ways; in any way if none is given.
func (m *ModelTraffic) Sum(outcomes ...string) (sum int64) {
	if len(outcomes) == 0 {
		outcomes = Outcomes
	}
	for _, o := range outcomes {
		if list := m.Of(o); list != nil {
			for _, n := range *list {
				sum += n
			}
		}
	}
	return sum
}

// Compare orders callers: the one with the most requests first.
func (c RequestCaller) Compare(o RequestCaller) int {
	return cmp.Or(cmp.Compare(o.Requests, c.Requests), o.Last.Compare(c.Last), strings.Compare(c.Key, o.Key), strings.Compare(c.User, o.User), strings.Compare(c.Org, o.Org))
}

// Add adds n to a slot, of so many, in the list of an outcome.
func (m *ModelTraffic) Add(outcome string, slots, slot int, n int64) {
	list := m.Of(outcome)
	if *list == nil {
		*list = make([]int64, slots)
	}
	(*list)[slot] += n
}
