package api

import (
	"strings"
	"time"
	"unicode/utf8"

	"andon/correction"
	"andon/internal/lib/words"
	"andon/order"
)

// Agent is a session of an agent, as gateways have reported it.
type Agent struct {
	ID          string    `json:"id"`
	Org         string    `json:"org,omitempty"`
	Key         string    `json:"key,omitempty"`   // of its last call; missing if it was only named as a parent
	Model       string    `json:"model,omitempty"` // of its last call
	First       time.Time `json:"first"`
	Last        time.Time `json:"last"`                  // its last call or that of a child, to the minute
	Parents     []string  `json:"parents,omitempty"`     // the sessions or responses that started it
	Depth       int       `json:"depth"`                 // in a tree: 0 at the top
	Started     int       `json:"started"`               // number of sessions below it
	Responses   int       `json:"responses"`             // number of stored responses of these sessions, from which calls can continue
	Corrections []string  `json:"corrections,omitempty"` // the active ones that name it or an ancestor

	App     string `json:"app,omitempty"`  // the application that its API key belongs to
	Stopped bool   `json:"stopped"`        // an active stop or block names the session, an ancestor or its API key
	Case    string `json:"case,omitempty"` // in lists, and at the top of a tree: the case about it or its top session, unless that was closed before last_match

	Steps      int64             `json:"steps"`               // recorded requests that a model worked on, including those of the sessions below it
	Spend      float64           `json:"spend"`               // what these steps cost, in US dollars at the current prices
	Unpriced   int64             `json:"unpriced,omitzero"`   // steps whose cost is unknown
	Tools      []order.ToolTotal `json:"tools"`               // the tools that these steps called, those with matches first
	Incomplete int64             `json:"incomplete,omitzero"` // steps with tool calls that tools lacks

	Tokens int64             `json:"tokens,omitzero"` // input and output tokens of these steps
	Checks int64             `json:"checks,omitzero"` // prompts and tool calls that hooks asked about
	Rules  []order.RuleTotal `json:"rules,omitempty"` // the built-in rules that its tool calls matched, and what Andon did about them

	LastMatch time.Time `json:"last_match,omitzero"` // when its client last received a call that matched built-in patterns and that no operator had allowed, to the minute
	Patterns  []string  `json:"patterns,omitempty"`  // the sets of patterns that such calls matched

	MatchedRules []string `json:"matched_rules,omitempty"` // the rules that such calls matched
}

// CountCalls returns how many tool calls the session has made, and how many of them matched built-in patterns.
func (a *Agent) CountCalls() (calls, matched int64) {
	for _, tool := range a.Tools {
		calls += tool.Calls
		matched += tool.Matched
	}
	return calls, matched
}

// ShowAction returns the action that shows the session. Only an ID that a client has chosen needs the organization.
func (a *Agent) ShowAction() *Action {
	action := words.ShowAgent.New()
	if !correction.IsDerivedSession(a.ID) {
		action = action.OptionalFlag("org", a.Org)
	}
	return action.FreeOperand("id", a.ID)
}

// ReadAction returns the action that shows the session's transcript.
func (a *Agent) ReadAction(incident, reason string) *Action {
	action := words.ShowAgent.New().OptionalFlag("org", a.Org).Switch("transcript")
	return action.Flag("incident", incident).Flag("reason", reason).FreeOperand("id", a.ID)
}

// StopAgentReason is the reason that Andon suggests for stopping an agent session.
const StopAgentReason = "runaway agent"

// StopAction returns the action that stops the session and all sessions that it started.
func (a *Agent) StopAction() *Action {
	return a.selectSession(words.Stop.New()).Flag("reason", StopAgentReason)
}

// selectSession returns an action with the scope of the session.
func (a *Agent) selectSession(action *Action) *Action {
	scope := a.StopScope()
	return action.Select("session", a.ID).Select("key", scope.Keys...).Select("org", scope.Orgs...)
}

// CanHoldTool reports whether a filter can hold a tool by its recorded name, which may be truncated or unprintable.
func CanHoldTool(name string) bool {
	isWhole := len(name) <= order.MaxToolNameBytes-utf8.UTFMax && !strings.ContainsRune(name, utf8.RuneError)
	return isWhole && name != "" && name == strings.TrimSpace(name) && !strings.ContainsFunc(name, words.Misleads)
}

// StopScope returns the scope of a stop of the session. A derived ID belongs to one API key.
func (a *Agent) StopScope() correction.Scope {
	scope := correction.Scope{Sessions: []string{a.ID}}
	if a.Key != "" && correction.IsDerivedSession(a.ID) {
		scope.Keys = []string{a.Key}
	} else if a.Org != "" {
		scope.Orgs = []string{a.Org}
	}
	return scope
}

// AgentList holds sessions that no other session has started.
type AgentList struct {
	Agents  []Agent  `json:"agents"`
	Total   int      `json:"total"`
	Lost    int64    `json:"lost"`              // reports for which gateways had no room
	Unknown []string `json:"unknown,omitempty"` // what is missing

	Missing []MissingRecord `json:"missing,omitempty"` // gateways whose requests the steps, spend and tools lack

	OpensCases bool `json:"opens_cases,omitzero"` // default cases are on, and all gateways send the signal session.dangerous
}

// AgentTree is a session with all that it started. If several orgs use its id, it has a tree for each.
type AgentTree struct {
	Sessions []Agent  `json:"sessions"`          // each follows its parent
	More     int      `json:"more,omitzero"`     // number of sessions that are not listed
	Unknown  []string `json:"unknown,omitempty"` // what is missing

	Timeline      []order.RecordedRequest `json:"timeline"`          // the latest requests of these sessions that called tools, newest first
	TimelineTotal int64                   `json:"timeline_total"`    // number of such requests, including those that are not listed
	Missing       []MissingRecord         `json:"missing,omitempty"` // gateways whose requests the timeline, steps, spend and tools lack

	Recorded bool `json:"recorded,omitzero"` // some gateway records transcripts, and your role may read them
}

// Monitor is a detector that scores a share of the calls in the background. Its counts are those of
// all connected gateways, each since its start; its settings are those of the first.
type Monitor struct {
	order.Monitor
	Source   string         `json:"source"` // of its signals
	Gateways []MonitorPoint `json:"gateways"`
	Missing  []string       `json:"missing,omitempty"` // connected gateways that do not run it
	Right    int            `json:"right"`             // closed cases of its findings that were real
	Judged   int            `json:"judged"`            // those, and the ones that were closed as false or benign
	Filters  []string       `json:"filters,omitempty"` // corrections in force that use its detector
	Preview  string         `json:"preview"`           // the command that shows what it would do as a filter
	Promote  string         `json:"promote"`           // the command that makes it a filter
}

// MonitorPoint is a monitor at one gateway.
type MonitorPoint struct {
	Gateway string `json:"gateway"`
	order.Monitor
}

// MonitorList holds the monitors of all connected gateways.
type MonitorList struct {
	Monitors []Monitor `json:"monitors"`
}
