// Package outcomes describes what the caller of a request got. A gateway decides that once, and reports it in the signal
// traffic.calls. Package sums adds these reports up across gateways.
//
// Nothing here contains the text of a prompt or of a provider's message, so all of it may appear in alerts and in the
// audit log.
package outcomes

import (
	"maps"
	"strconv"
	"strings"
	"time"
)

// Result is what the caller got.
type Result string

// The results of a request.
const (
	Served    Result = "served"    // A model responded, even if the caller left before the end.
	Failed    Result = "failed"    // The provider failed.
	Rejected  Result = "rejected"  // The provider said that something is wrong with the request.
	Waiting   Result = "waiting"   // The caller has had no content for at least MinWait.
	Abandoned Result = "abandoned" // The caller left sooner than that, without content.
	Refused   Result = "refused"   // Andon refused or ended the request.
)

// MinWait is how long a running request must have made no progress to count against its deployment.
const MinWait = 30 * time.Second

// LatestMoved is the number of moved requests by which a failover is judged.
const LatestMoved = 20

// Task is what a route asks of a model.
type Task string

// The tasks that a fallback can take over. All other routes have no task.
const (
	Generate Task = "generate"
	Embed    Task = "embed"
	Media    Task = "media" // speech, transcription, images, moderation and realtime sessions
)

// Route is the API through which a request runs a model. It is zero for a request that shows nothing about the
// model's health, such as one that counts tokens.
type Route struct {
	API  string `json:"api"`            // as in wire.Route, such as "openai.chat"
	Wire string `json:"wire,omitempty"` // the provider's API that it belongs to, such as "openai"
	Task Task   `json:"task,omitempty"`

	OwnFormat bool `json:"own_format,omitzero"` // Bodies are in the format of the model's maker.
}

// The values in Move.By that are not the ID of a failover.
const (
	ByGateway    = "gateway"    // The provider failed, and the gateway chose the configured fallback.
	ByCorrection = "correction" // A correction that is no failover, such as a stop, has a fallback.
)

// Move says that a request was meant for a fallback. It is zero for all other requests.
type Move struct {
	From string // the entry that the caller asked for
	To   string // the last fallback that was tried
	By   string // what has moved it, separated by spaces: IDs of failovers, ByGateway or ByCorrection
}

// CodeUnlisted is the Error.Code of a request for a model that is not in the configuration.
const CodeUnlisted = "unlisted_model"

// Error is why a request was not served.
type Error struct {
	Status int
	Code   string // the provider's error code, or the gateway's own
	Option string // the parameter that the provider has rejected

	// Digest tells the provider's messages apart. It is empty for a rejection that can never be an outage, because it
	// comes from a content policy or concerns a model ID that the caller has chosen.
	Digest string
}

// DescribeDetail returns the code and the option as text to put in parentheses, or "" if the error has neither.
func (e Error) DescribeDetail() string {
	var parts []string
	if e.Code != "" {
		parts = append(parts, "code "+e.Code)
	}
	if e.Option != "" {
		parts = append(parts, "option "+e.Option)
	}
	return strings.Join(parts, ", ")
}

// Facts is what requests must have in common to be counted together.
type Facts struct {
	Result     Result
	Route      Route
	Streamed   bool
	TokenLimit string // the name under which a chat has limited its output, if it has
	Move       Move
	Error      Error
	Refusal    Refusal
	Trouble    Trouble
	Lane       Lane

	IsPolicyRefusal bool // The provider's content policy has rejected the request, so the provider works.
}

// Timing is about requests that were counted together.
type Timing struct {
	Wait  time.Duration // the mean time until the first content, or until the end without any, to the nearest second
	Pause time.Duration // likewise for the longest pause after that; for a stalled request, it is the last pause
	Span  time.Duration // from the end of the first request to that of the last
}

// The fields of a signal that have its Timing.
const (
	fieldWait  = "wait_seconds"
	fieldPause = "pause_seconds"
	fieldSpan  = "span_ms"
)

// Encode returns the data of a signal. It leaves out the fields that are zero.
func Encode(f *Facts, t Timing) map[string]string {
	data := map[string]string{
		"result":        string(f.Result),
		"route":         f.Route.API,
		"wire":          f.Route.Wire,
		"task":          string(f.Route.Task),
		"token_limit":   f.TokenLimit,
		"moved_from":    f.Move.From,
		"moved_to":      f.Move.To,
		"moved_by":      f.Move.By,
		"status":        formatNumber(int64(f.Error.Status)),
		"error_code":    f.Error.Code,
		"error_option":  f.Error.Option,
		"error_digest":  f.Error.Digest,
		"refusal":       string(f.Refusal.Intent),
		"refusal_cause": f.Refusal.Cause,
		"refused_by":    f.Refusal.Correction,
		fieldWait:       formatSeconds(t.Wait),
		"trouble":       string(f.Trouble),
		"lane":          string(f.Lane),
		fieldPause:      formatSeconds(t.Pause),
		fieldSpan:       formatNumber(t.Span.Milliseconds()),
	}
	if f.Streamed {
		data["streamed"] = "true"
	}
	if f.IsPolicyRefusal {
		data["policy_refusal"] = "true"
	}
	if f.Route.OwnFormat {
		data["own_format"] = "true"
	}
	maps.DeleteFunc(data, func(_, value string) bool { return value == "" })
	return data
}

// Decode is the reverse of Encode. The result is empty in a signal of release 0.5 or earlier.
func Decode(data map[string]string) (Facts, Timing) {
	facts := Facts{
		Result:     Result(data["result"]),
		Route:      Route{API: data["route"], Wire: data["wire"], Task: Task(data["task"]), OwnFormat: data["own_format"] == "true"},
		Streamed:   data["streamed"] == "true",
		TokenLimit: data["token_limit"],
		Move:       Move{From: data["moved_from"], To: data["moved_to"], By: data["moved_by"]},
		Error:      Error{Status: parseNumber(data["status"]), Code: data["error_code"], Option: data["error_option"], Digest: data["error_digest"]},
		Refusal:    Refusal{Intent: Intent(data["refusal"]), Cause: data["refusal_cause"], Correction: data["refused_by"]},
		Trouble:    Trouble(data["trouble"]),
		Lane:       Lane(data["lane"]),

		IsPolicyRefusal: data["policy_refusal"] == "true",
	}
	timing := Timing{
		Wait:  time.Duration(parseNumber(data[fieldWait])) * time.Second,
		Pause: time.Duration(parseNumber(data[fieldPause])) * time.Second,
		Span:  time.Duration(parseNumber(data[fieldSpan])) * time.Millisecond,
	}
	return facts, timing
}

// RemoveTiming removes the Timing from the data of a signal, so that signals with the same facts have the same data.
func RemoveTiming(data map[string]string) {
	delete(data, fieldWait)
	delete(data, fieldPause)
	delete(data, fieldSpan)
}

func formatSeconds(d time.Duration) string {
	return formatNumber(int64(d.Round(time.Second) / time.Second))
}

func formatNumber(n int64) string {
	if n <= 0 {
		return ""
	}
	return strconv.FormatInt(n, 10)
}

// parseNumber returns 0 for anything but a positive number.
func parseNumber(text string) int {
	n, _ := strconv.ParseInt(text, 10, 32)
	return int(max(n, 0))
}
