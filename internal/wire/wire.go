// Package wire has what the provider APIs have in common: reading the envelope of a request
// once, rewriting a request for a correction, splitting an answer into events, and refusing a
// request in the provider's own format. Each provider has its own package below this one. All
// other differences between them are in Traits and in package wires, so that other packages do
// not have to distinguish providers.
//
// Readers are strict about the members that decisions need and ignore all others: Andon
// decides on the same values that the provider reads, and unknown fields are passed on
// unchanged. This package does no I/O. Values are safe for concurrent use unless their comment
// says otherwise.
package wire

import (
	"math"
	"time"

	"andon/correction"
	"andon/internal/wire/scan"
	"andon/internal/wire/turns"
)

// Op is what a route does, as far as it matters for corrections.
type Op uint8

// The operations. From OpGenerate to OpGetModel, and from OpTranscribe to OpModerate, a
// request is for one model that it names. The others use models in other ways, or none.
const (
	OpGenerate    Op = iota + 1 // produces model output
	OpEmbed                     // produces embeddings
	OpCountTokens               // counts tokens, without output
	OpListModels                // GET the list of models
	OpGetModel                  // GET one model; Route.Model names it
	OpTranscribe                // turns audio into text
	OpSpeech                    // turns text into audio
	OpImage                     // creates or edits pictures or video
	OpModerate                  // classifies; if no model is named, the provider uses its own
	OpRun                       // starts a model on objects stored at the provider: a run, an agent's session, an eval
	OpBatch                     // creates a batch; its requests are in the body, or in a file that was uploaded before
	OpFineTune                  // creates or resumes a fine-tuning job
	OpRealtime                  // opens a realtime session, or creates the secret that opens one
	OpFile                      // uploads a file, whole or in parts
	OpStored                    // reads, changes, ends or deletes an object stored at the provider; Route.Object says which kind
	OpAccount                   // manages the account
)

// Body is the kind of request body that a route accepts.
type Body uint8

// The kinds of bodies.
const (
	BodyNone   Body = iota // none: it must be empty, or an object without members, as some clients send
	BodyJSON               // one JSON object; may be empty if the request needs no model
	BodyForm               // multipart/form-data
	BodyEither             // JSON or a form, depending on the content type
	BodyAny                // any bytes; decisions do not depend on them
)

// Place is where a route names its model.
type Place uint8

// The places.
const (
	ModelNowhere Place = iota
	ModelInBody        // a member of the JSON body, or a field of the form
	ModelInPath        // Route.Model
	ModelInQuery       // Route.Model, too; "" if the query does not name it
)

// Vendor is the maker of a model that a cloud sells.
type Vendor uint8

// The vendors whose own request bodies Andon can read.
const (
	VendorUnknown Vendor = iota
	VendorAnthropic
	VendorOpenAI
)

// Route describes a request by its method and path.
type Route struct {
	API    string // stable name for logs and metrics: "openai.chat", "anthropic.messages", …
	Op     Op
	Model  string // from the path or the query, if the route names it there; decoded
	Stream bool   // the path or the query itself asks for a stream
	SSE    bool   // a stream on this route is server-sent events (false: Gemini's JSON array, or Lines)
	Lines  bool   // a stream on this route is newline-delimited JSON
	Frames bool   // a stream on this route is AWS's binary event stream; set on all of Bedrock's routes
	Vendor Vendor // whose format the body has, on a route that passes it to the model as it is

	Servers ServerSet // only these self-hosted servers have the route; empty for a route of the provider's API

	ModelPath Region // position of the model in the escaped path, with its collection (Gemini); zero if it is not there

	Features correction.Features // features that any request on this route uses; none for ending or deleting something
	Body     Body
	ModelIn  Place
	Named    bool   // the body has to name the model
	Deployed bool   // Model is an Azure deployment, which counts whatever model the body names
	Answers  bool   // the response contains earlier output of a model
	Upgrade  bool   // opens a WebSocket; a GET without a body
	Breaks   bool   // clients treat an error event as part of the answer: after one, the connection must be closed, so that they raise an error
	Object   string // kind of the last stored object in the path: "response", "batch", "file", …; "" if none
	ID       string // id of that object; it aliases the path

	Seen Seen // what AppendInputs may leave out; nil: nothing
}

// Wire is one family of provider APIs.
type Wire interface {
	// Name is the value of an upstream's setting "wire", such as "openai".
	Name() string

	// Traits returns the differences from the other wires outside of bodies.
	Traits() *Traits

	// KeptID returns the id with which a path of this route names an object stored at the
	// provider.
	KeptID(rt Route, path string) string

	// KeptPath returns the path of an object that a POST to path has created. id is its id
	// from the response, and thread the thread of a run, if it has one.
	KeptPath(path, id, thread string) string

	// Match returns the route for a method, the escaped path exactly as sent (not cleaned),
	// and the raw query. ok is false for unknown routes. header returns a request header; it
	// is needed for the one path that two wires share (/v1/models).
	Match(method, escapedPath, rawQuery string, header func(string) string) (rt Route, ok bool)

	// Read reads the envelope of a request body in one pass into e, which it resets first. e
	// aliases body. The error is a *Problem with status 400 that says what is wrong and where.
	Read(rt Route, body []byte, e *Envelope) error

	// AppendError appends the body of a plain refusal: the wire's own error format, with
	// Andon's members inside its error object.
	AppendError(dst []byte, p *Problem) []byte

	// AppendStreamEnd appends the wire's own error events that end a stream of this route,
	// with framing, after at least one complete event. Use Framer.AppendEnd, which also
	// handles a JSON array without any event.
	AppendStreamEnd(dst []byte, rt Route, p *Problem) []byte

	// AppendAfterEnd appends what has to follow a moment later, in a separate write: nothing
	// on most routes.
	AppendAfterEnd(dst []byte, rt Route, p *Problem) []byte

	// Usage reads token counts from a plain response body, or from the data of one stream
	// event, into u. If there are none, it leaves u unchanged and returns false. Larger counts
	// replace earlier ones (Anthropic's are cumulative).
	Usage(rt Route, data []byte, u *Usage) bool

	// Outcome reads the data that sessions and counters need from a plain response body, or
	// from the data of one stream event, into o. It keeps what o already has, or adds to it.
	// It allocates only the strings that it keeps, and stops early in an event that has no
	// such data.
	Outcome(rt Route, data []byte, o *Outcome)

	// Troubled reports whether Trouble may find something in a body or an event, with or without
	// its framing. It neither parses nor allocates, and is false for nearly all answers.
	Troubled(data []byte) bool

	// Trouble reads from a plain response body, or from the data of one stream event, whether
	// the provider has refused for safety, or has failed.
	Trouble(rt Route, data []byte) Trouble

	// AppendModels appends the wire's model list, or for OpGetModel the single object for the first model.
	AppendModels(dst []byte, rt Route, models []ListedModel) []byte

	Texts // reads the texts in answers and requests
}

// Envelope has the parts of a request body that decisions need. Offsets are into the body that
// was read, and strings alias that body: clone what you keep longer. Only the Facts outlive the body.
type Envelope struct {
	Facts

	Model   string   // decoded; from the body or, for Gemini, from the path
	Tools   []string // names and types of tools offered, decoded; reused between reads
	Users   []string // end users that the body names, unchanged: safety_identifier, user, metadata.user_id and others; in that order
	Agent   string   // name of a stored agent that answers; the body has only part of its configuration, and its models are unknown
	First   []byte   // raw bytes of the first message, content or input item, to recognise a session
	Opening []byte   // raw bytes of the first message that is no system message; nil if the API has none of those
	System  []Region // positions of the first MaxSystem system texts: whole messages with role system or developer, or the value of the system member

	Outline []turns.Message // every message; empty if there is no list of them, or it has more than maxOutline

	// History is an input of Read, which Reset keeps. It makes reading faster, and changes no result. It may be nil.
	History History

	UsedTools bool       // a message of Bedrock's Converse API has a tool call or its result
	lastTurn  TurnBlocks // see EndTurn

	// For bodies that are not generation bodies.
	Purpose   string // what a file is for: "batch", "fine-tune", "assistants", …
	InputFile string // id of the stored file that a batch or a fine-tuning job works on
	Endpoint  string // path for the requests of a batch
	FileAt    Region // content of the first file in the form

	ModelAt   Region   // the model's value, quotes included; zero if it is not in the body
	Misnamed  bool     // the body names another model than Model
	ModelToo  []Region // values that repeat the path's model as a resource name, quotes included (Gemini)
	MaxAt     []Region // every output limit in the body, only the values
	MaxNull   Region   // a limit that is null, if the body has no other; Rewrite replaces it by the number
	InsertKey string   // JSON text before an output limit that is added, e.g. `"max_tokens":`; "" if the body has one or cannot have one

	// What Rewrite can remove from the body (offers.go).
	Optional      correction.Features // of Features, those that can be removed without changing the meaning of the request
	SingleTools   bool                // each tool can be removed by itself as long as another one stays
	OptionalTools []string            // of Tools, the names and types that can be removed likewise

	Claimed      []string // the caller's own ids of the session that this belongs to
	Thread       string   // the caller's id of the thread within that session
	ParentThread string   // and of the thread that started it

	edits
}

// Reset clears e and keeps its memory. It is called for each request, and sets the members one
// by one because that is the fastest way.
func (e *Envelope) Reset() {
	e.Facts = Facts{Choices: 1, Temperature: -1, Others: e.Others[:0], Session: e.Session[:0], text: e.text[:0]}
	e.Agent, e.Thread, e.ParentThread = "", "", ""
	e.Model, e.Purpose, e.InputFile, e.Endpoint, e.InsertKey = "", "", "", "", ""
	e.Misnamed = false
	e.SingleTools = false
	e.Optional = 0
	e.First = nil
	e.Opening = nil
	e.UsedTools = false
	e.lastTurn = TurnBlocks{}
	e.Outline = e.Outline[:0]
	e.ModelAt, e.MaxNull, e.FileAt = Region{}, Region{}, Region{}
	e.Tools, e.Users, e.System = e.Tools[:0], e.Users[:0], e.System[:0]
	e.OptionalTools, e.Claimed = e.OptionalTools[:0], e.Claimed[:0]
	e.ModelToo, e.MaxAt = e.ModelToo[:0], e.MaxAt[:0]
	e.edits.reset()
}

// Deploy makes the deployment in the path the model, as Azure does. If the body names another
// one, Misnamed is set, so that the name is replaced and no later reader of the body sees
// another model.
func (e *Envelope) Deploy(rt Route) {
	e.Misnamed = e.ModelAt.End > 0 && e.Model != rt.Model
	e.Model = rt.Model
}

// Region is a half-open range of bytes in a body.
type Region = scan.Span

// Sum adds two non-negative counts, and returns the largest int64 on overflow.
func Sum(a, b int64) int64 {
	if a > math.MaxInt64-b {
		return math.MaxInt64
	}
	return a + b
}

// Product multiplies two non-negative counts, and returns the largest int64 on overflow.
func Product(a, b int64) int64 {
	if b > 0 && a > math.MaxInt64/b {
		return math.MaxInt64
	}
	return a * b
}

// Problem is a refusal or an error of Andon itself, with the members of RFC 9457 and Andon's
// own. It never contains prompt text.
type Problem struct {
	Status int    // HTTP status
	Code   string // stable: "andon_correction", "invalid_json", "unknown_route", …
	Title  string // short, the same for each code
	Detail string // what is wrong, where, and what is allowed; public
	Param  string // the invalid field, if there is one

	// For a refusal by a correction.
	CorrectionID string
	Corrections  []string // all corrections that led to the decision, except for Unnamed
	Unnamed      []string // quiet corrections, which are recorded but never sent to the caller
	Kind         string
	Scope        string // human-readable scope, public part only
	Unscoped     bool   // the correction applies to all requests, so the message omits Scope
	Reason       string // the public reason
	ReviewBy     time.Time
	RenewsAt     time.Time // when a budget starts again
	EndsAt       time.Time // when the correction is set to end; the message has it instead of ReviewBy
	Reversible   bool
	Fallback     string
	NoticeURL    string
	AppealURL    string

	RetryAfter time.Duration // 0: none
	Retry      bool          // repeating the same request can succeed soon
	Varies     bool          // the answer may be the cause: another answer to the same request may pass
	UsageLimit bool          // OpenAI's errors have the form of a usage limit
	ResetsAt   time.Time     // when that usage limit has room again, if waiting helps
	RequestID  string
	Revision   uint64
	Stands     Position // position in the stream that it ends
	API        string   // API of the route, if known: some APIs of a wire have their own error format
	Resource   string   // the model in the path of the request, if there is one

	ErrorEventOnly bool // a stream of OpenAI's Responses API ends without the event response.failed
}

// Position is the position in a stream whose events are numbered and belong to a response
// (OpenAI's responses). The events that end the stream continue from there.
type Position struct {
	Response string // members of the response object in earlier events: JSON, each after a comma; "": none
	Next     int64  // number of the next event
}

func (p *Problem) Error() string {
	if p.Param != "" {
		return p.Code + ": " + p.Param + ": " + p.Detail
	}
	return p.Code + ": " + p.Detail
}
