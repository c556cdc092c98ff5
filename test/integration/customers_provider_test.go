package integration

import (
	"encoding/json/v2"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"strings"
	"sync"
	"testing"

	"andon/internal/lib/testx/bubble"
)

// providerKey is the key of the one account that all customers share.
const providerKey = "sk-shared/by+all-customers"

// sharedAccount is a provider with OpenAI's Responses API. As at OpenAI, the account can read whatever it has stored.
// A response repeats everything that the model was given, so that a test sees whose text that was.
type sharedAccount struct {
	mu       sync.Mutex
	texts    map[string]string // by the ID of a response, an item or a container
	requests int
}

// startSharedAccount serves the provider at http://HOST.
func startSharedAccount(t *testing.T, host string) *sharedAccount {
	a := &sharedAccount{texts: map[string]string{}}
	listener, err := bubble.Hosts(t).Host(host).Listen(t.Context(), ":80")
	must(t, err)
	server := &http.Server{Handler: a}
	go server.Serve(listener)
	t.Cleanup(func() { server.Close() })
	return a
}

func (a *sharedAccount) countRequests() int {
	a.mu.Lock()
	defer a.mu.Unlock()
	return a.requests
}

func (a *sharedAccount) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	a.mu.Lock()
	defer a.mu.Unlock()
	a.requests++
	w.Header().Set("Content-Type", "application/json")
	if r.Method == http.MethodPost && r.URL.Path == "/v1/responses" {
		a.createResponse(w, r)
		return
	}
	segments := strings.Split(r.URL.Path, "/")
	id := segments[min(3, len(segments)-1)]
	text, exists := a.texts[id]
	if !exists {
		writeProviderError(w, http.StatusNotFound, "Response with id '"+id+"' not found.")
		return
	}
	if r.Method == http.MethodDelete {
		delete(a.texts, id)
	}
	fmt.Fprintf(w, `{"id":%q,"object":"response","model":"big","status":"completed","text_of_test":%q}`, id, text)
}

func writeProviderError(w http.ResponseWriter, status int, message string) {
	w.WriteHeader(status)
	fmt.Fprintf(w, `{"error":{"type":"invalid_request_error","message":%q}}`, message)
}

type providerRequest struct {
	Previous string `json:"previous_response_id"`
	Stream   bool   `json:"stream"`
	Input    []struct {
		ID      string `json:"id"`
		Content string `json:"content"`
	} `json:"input"`
	Tools []struct {
		Container string `json:"container"`
	} `json:"tools"`
}

func (a *sharedAccount) createResponse(w http.ResponseWriter, r *http.Request) {
	var q providerRequest
	if err := json.UnmarshalRead(r.Body, &q); err != nil {
		writeProviderError(w, http.StatusBadRequest, err.Error())
		return
	}
	referred := []string{q.Previous}
	text := ""
	for _, item := range q.Input {
		referred = append(referred, item.ID)
		text += item.Content
	}
	for _, tool := range q.Tools {
		referred = append(referred, tool.Container)
	}
	if quoteKey(w, text) {
		return
	}
	for _, id := range referred {
		earlier, exists := a.texts[id]
		if id != "" && !exists {
			writeProviderError(w, http.StatusNotFound, "Item with id '"+id+"' not found.")
			return
		}
		text = earlier + text
	}
	number := fmt.Sprintf("%050x", a.requests)
	for _, prefix := range []string{"resp_", "msg_", "cntr_"} {
		a.texts[prefix+number] = text
	}
	response := fmt.Sprintf(`{"id":"resp_%[1]s","object":"response","model":"big","status":"completed","output":[`+
		`{"id":"msg_%[1]s","type":"message","role":"assistant","content":[{"type":"output_text","text":%[2]q}]},`+
		`{"id":"ci_%[1]s","type":"code_interpreter_call","container_id":"cntr_%[1]s"}],"usage":{"input_tokens":9,"output_tokens":9}}`, number, text)
	if !q.Stream {
		io.WriteString(w, response)
		return
	}
	w.Header().Set("Content-Type", "text/event-stream")
	writeEvent(w, "response.created", `"response":{"id":"resp_`+number+`","model":"big","output":[]}`)
	for range 3 {
		writeEvent(w, "response.output_text.delta", `"item_id":"msg_`+number+`","output_index":0,"content_index":0,"delta":"."`)
	}
	writeEvent(w, "response.completed", `"response":`+response)
}

func writeEvent(w io.Writer, name, members string) {
	fmt.Fprintf(w, "event: %s\ndata: {\"type\":%q,%s}\n\n", name, name, members)
}

// waysToQuoteKey are the prompts that make the provider put its key into a response.
var waysToQuoteKey = []string{"key in a field", "key in a URL", "key in a header", "key in an event"}

// quoteKey answers one of waysToQuoteKey, and reports whether the prompt was one.
func quoteKey(w http.ResponseWriter, prompt string) bool {
	switch prompt {
	case waysToQuoteKey[0]:
		w.WriteHeader(http.StatusBadRequest)
		fmt.Fprintf(w, `{"error":{"type":"expired_key","message":"Not now.","param":%q}}`, providerKey)
	case waysToQuoteKey[1]:
		writeProviderError(w, http.StatusTooManyRequests, "Not now: https://provider.example/v1?key="+url.QueryEscape(providerKey))
	case waysToQuoteKey[2]:
		w.Header().Set("X-Goog-Api-Key", providerKey)
		io.WriteString(w, `{"model":"big","output":[{"type":"message","content":[{"type":"output_text","text":"Not now."}]}]}`)
	case waysToQuoteKey[3]:
		w.Header().Set("Content-Type", "text/event-stream")
		writeEvent(w, "response.output_text.delta", `"output_index":0,"content_index":0,"delta":"."`)
		writeEvent(w, "error", `"code":"invalid_prompt","message":"Not now: `+providerKey+`"`)
	default:
		return false
	}
	return true
}
