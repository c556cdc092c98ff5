package wire

import (
	"unsafe"

	"andon/correction"
)

// Facts is what remains known about a request after its body is gone. It has no pointer and no offset into the body.
// Its strings are copies, which are valid until the envelope is reset.
type Facts struct {
	Stream     bool
	Form       bool // the body is a form: ModelAt has no quotes
	Unreadable bool // the body has a format that Andon does not know, so it may use anything
	Runs       bool // the body names no model, or an agent: treat the route as an OpRun
	Background bool // the provider continues after the caller has disconnected

	Features    correction.Features // of the registry
	HasTools    bool
	WantsJSON   bool     // the answer has to be JSON, and not only to follow a grammar
	StrictTools bool     // a function of Chat Completions requires arguments that match its schema
	OwnTemplate bool     // the body replaces or skips the chat template, so the server may ignore a system prompt
	Others      []string // further models that the provider may use for this body (fallbacks, the model of a tool)

	MaxTokens   int64   // the largest output limit given; 0 means none
	Boundless   bool    // a limit of 0 or less is given, which some servers treat as none; MaxTokens is 0 then
	Choices     int64   // number of requested answers, each with its own output limit; 1 unless the body says otherwise
	Prompts     int64   // number of prompts in a list, each of which gets Choices answers; 0 if there is no list
	Messages    int64   // number of turns: messages, contents or input items; a prompt that is a single text counts as one
	Temperature float64 // -1: not given
	Reasoning   int64   // the largest budget of reasoning tokens; MaxInt64 if the model chooses it; 0: no number was given
	Effort      bool    // reasoning is requested by a word and not a number, so there is no budget to lower

	Continues bool     // has an id of the provider that continues something (previous_response_id, conversation)
	Stored    bool     // uses objects stored at the provider (a prompt, cached content), which may include tools
	Prior     bool     // has earlier turns of a model (an assistant or model message)
	Session   []string // the provider's ids of what this continues: "response:ID", "conversation:ID", "container:ID"

	HasProviderKey bool // the body gives a router the caller's own provider key, as LiteLLM and Vercel allow

	text []byte // memory for the strings above
}

// AddOtherModel records a further model that the provider may use.
func (f *Facts) AddOtherModel(name string) {
	f.Others = append(f.Others, f.copyText(name))
}

// GoesOn records what the call continues: kind is "response", "conversation" or "container".
func (f *Facts) GoesOn(kind, id string) {
	f.Session = append(f.Session, f.copyText(kind, ":", id))
}

// copyText joins the parts in memory that belongs to f.
func (f *Facts) copyText(parts ...string) string {
	start := len(f.text)
	for _, part := range parts {
		f.text = append(f.text, part...)
	}
	text := f.text[start:]
	return unsafe.String(unsafe.SliceData(text), len(text))
}
