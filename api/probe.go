package api

import (
	"encoding/json/jsontext"
	"time"
)

// Verified is what probes have found about a correction.
type Verified struct {
	State     string          `json:"state" enum:"effective,ineffective,too_wide,bypassed,unknown"` // the worst verdict of its points, where those of usage sources count only if they are bypassed
	Why       string          `json:"why,omitempty"`                                                // where and why it is not effective
	Warning   string          `json:"warning,omitempty"`                                            // why the correction may miss its callers, whatever the verdict: no known caller is in its scope, or one of its keys belongs to an org that its scope does not name
	At        time.Time       `json:"at,omitzero"`                                                  // when the oldest of the points was probed
	Gateways  int             `json:"gateways"`                                                     // number of gateways that serve something in its scope
	Effective int             `json:"effective"`                                                    // number of those at which it is effective on every wire
	Itself    int             `json:"itself,omitzero"`                                              // number of those that probed themselves, which proves less
	Points    []VerifiedPoint `json:"points"`                                                       // the worst first. Lists have at most 30 for each correction, and with brief none. Of ended corrections, only the last 100 have any
	Next      *ProbeStep      `json:"next,omitempty"`                                               // what to do, if it is ineffective, too wide or bypassed

	Source string `json:"source,omitempty"` // the usage source that has made the state bypassed; missing: the state is that of the probes

	KeyOfOtherOrg bool `json:"key_of_other_org,omitzero"` // the warning is about a key of another org, not about keys that do not exist
	MatchesNoKey  bool `json:"matches_no_key,omitzero"`   // the state is unknown only because it restricts the probes, and no issued key

	Unproven      string `json:"unproven,omitempty"`      // why successful probes do not prove that the correction is effective, whatever the state is
	MatchesNobody bool   `json:"matches_nobody,omitzero"` // the warning is about another condition than keys, which no known caller meets; it stays until the correction has matched a request
}

// Caveat returns the warning in a few words; "" if there is none.
func (v Verified) Caveat() string {
	switch {
	case v.Warning == "":
		return ""
	case v.MatchesNobody:
		return "matches no caller"
	case v.KeyOfOtherOrg:
		return "API key of another org"
	}
	return "no such API key"
}

// VerifiedPoint is the verdict about one wire of one gateway, a surface's public address, or a usage source.
type VerifiedPoint struct {
	Name      string    `json:"name"`                                                         // of the gateway, or with via public of the surface, or source:NAME for a usage source
	Wire      string    `json:"wire"`                                                         // the API, such as openai, or a hook's route, such as hooks/codex; empty if no probe was sent
	Via       string    `json:"via" enum:",configured,announced,itself,public,client,source"` // the address in control.probes.points, one in the gateway's heartbeat, the gateway's own call, a surface's url, a call by andon corrections probe, or a usage source's counts; empty if no probe was sent
	State     string    `json:"state" enum:"effective,ineffective,too_wide,bypassed,unknown"` // the verdict
	Affected  string    `json:"affected"`                                                     // what came back for callers in scope
	Neighbour string    `json:"neighbour"`                                                    // what came back for their neighbours; empty if there are none
	Why       string    `json:"why"`                                                          // why it is not effective, or why the gateway probed itself
	HiddenBy  string    `json:"hidden_by,omitempty"`                                          // the other correction that refuses the callers in scope, if the verdict is unknown for that reason alone
	At        time.Time `json:"at,omitzero"`                                                  // when it was probed

	Until time.Time `json:"until,omitzero"` // with via source: until when it has confirmed the stop, or the end of the period in which it counted a bypass
}

// Describe returns what was found, or else why nothing was. A usage source's row can have both.
func (p VerifiedPoint) Describe() string {
	switch {
	case p.Affected == "":
		return p.Why
	case p.Via == ViaSource && p.Why != "":
		return p.Affected + "; " + p.Why
	}
	return p.Affected
}

// ViaSource is the value of VerifiedPoint.Via for a usage source.
const ViaSource = "source"

// ProbeStep is what to do about a verdict.
type ProbeStep struct {
	Says    string `json:"says"`    // what it does, in one line
	Command string `json:"command"` // command that does it, or shows how

	Action *Action `json:"action,omitempty"` // command as data
}

// ProbeFinding is a verdict that says that something is wrong.
type ProbeFinding struct {
	Correction string    `json:"correction,omitempty"` // id of the correction that it is about
	Surface    string    `json:"surface,omitempty"`    // or the name of the surface
	State      string    `json:"state" enum:"ineffective,too_wide,bypassed"`
	Why        string    `json:"why"`
	Since      time.Time `json:"since"`
	Next       ProbeStep `json:"next"`
}

// Probes says what probes have found to be wrong, and what answers at the public addresses of surfaces.
type Probes struct {
	Findings []ProbeFinding  `json:"findings"` // the oldest first
	Surfaces []VerifiedPoint `json:"surfaces"` // those of the plan that have a url
}

// ProbeCallsAsk asks for signed probes.
type ProbeCallsAsk struct {
	Gateway string `json:"gateway"` // name of the gateway that they are for
}

// ProbeCalls holds the probes of a correction for the current process of one gateway. Each can be sent once, within 30 seconds.
type ProbeCalls struct {
	Revision uint64       `json:"revision"`      // answers under an older one prove nothing
	Key      string       `json:"key"`           // signs that process's answers to GET /andon/here. Send probes only to an address where it does
	URLs     []string     `json:"urls"`          // addresses at which the gateway may answer
	Checks   []ProbeCheck `json:"checks"`        // ordered by wire
	Why      string       `json:"why,omitempty"` // why there are no checks

	Elsewhere bool `json:"elsewhere,omitzero"` // there are none because the gateway serves nothing in the correction's scope
}

// ProbeCheck is one or two calls that are sent in this order, and what must come back.
type ProbeCheck struct {
	Wire  string         `json:"wire"`
	Says  string         `json:"says,omitempty"` // what is special about the call
	Calls []ProbeCall    `json:"calls"`
	Want  jsontext.Value `json:"want"` // what must come back, for andon corrections probe
}

// ProbeCall is a POST request to a gateway, with the content type application/vnd.andon.probe+json.
type ProbeCall struct {
	Path      string            `json:"path"`
	Header    map[string]string `json:"header,omitempty"`
	Body      string            `json:"body"`
	Statement string            `json:"statement"`          // value of the header andon-probe
	KeepOpen  bool              `json:"keep_open,omitzero"` // its answer stays open while the next call is sent
}

// Doubt makes an effective verdict unknown, at each of its points too.
func (v *Verified) Doubt(why string) {
	v.State, v.Why = "unknown", why
	for i := range v.Points {
		if p := &v.Points[i]; p.State == "effective" {
			p.State, p.Why = "unknown", why
		}
	}
}
