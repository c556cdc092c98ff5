// Package modellist remembers what a provider's list of models says about their context windows. Clients read that
// number from the list, and guess it otherwise.
package modellist

import (
	"cmp"
	"context"
	"encoding/json/v2"
	"strconv"
	"strings"
	"sync"
	"time"
)

const (
	// Timeout is the longest that a caller's request for the list waits for a provider.
	Timeout = 2 * time.Second

	// MaxBytes limits a provider's list.
	MaxBytes = 4 << 20

	keepTime = 10 * time.Minute
)

// Windows has the context windows of one provider. The zero value is ready, and safe for concurrent use.
type Windows struct {
	mu      sync.Mutex
	byName  map[string]int64 // replaced, never changed
	askedAt time.Time
	fetched chan struct{} // closed when the latest fetch has ended
}

// Refresh begins to fetch the provider's list, unless it was asked for recently. The result is closed when the windows
// are as current as they will get. After an error, the earlier windows stay.
func (w *Windows) Refresh(start func(work func()), fetch func(context.Context) ([]byte, error)) <-chan struct{} {
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.fetched != nil && time.Since(w.askedAt) < keepTime {
		return w.fetched
	}
	fetched := make(chan struct{})
	w.fetched = fetched
	w.askedAt = time.Now()
	start(func() {
		defer close(fetched)
		ctx, cancel := context.WithTimeout(context.Background(), Timeout)
		defer cancel()
		list, err := fetch(ctx)
		if err != nil {
			return
		}
		byName := parseWindows(list)
		w.mu.Lock()
		defer w.mu.Unlock()
		w.byName = byName
	})
	return fetched
}

// Find returns the window of the model that the provider calls name, or 0.
func (w *Windows) Find(name string) int64 {
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.byName[name]
}

// listedModel has the names under which providers give the window.
type listedModel struct {
	ID   string `json:"id"`
	Name string `json:"name"`

	VLLM       tokenCount `json:"max_model_len"`
	Anthropic  tokenCount `json:"max_input_tokens"`
	Gemini     tokenCount `json:"inputTokenLimit"`
	OpenRouter tokenCount `json:"context_length"`
	Groq       tokenCount `json:"context_window"`
	Mistral    tokenCount `json:"max_context_length"`
}

// tokenCount is 0 for a value that is no plausible number, so that one odd entry does not hide the others.
type tokenCount int64

func (n *tokenCount) UnmarshalJSON(value []byte) error {
	number, err := strconv.ParseFloat(strings.Trim(string(value), `"`), 64)
	if err == nil && number >= 1 && number < 1<<40 {
		*n = tokenCount(number)
	}
	return nil
}

// parseWindows returns nil for a list that it cannot read.
func parseWindows(list []byte) map[string]int64 {
	var page struct {
		Data   []listedModel `json:"data"`
		Models []listedModel `json:"models"`
	}
	if json.Unmarshal(list, &page) != nil {
		return nil
	}
	byName := map[string]int64{}
	for _, m := range append(page.Data, page.Models...) {
		if window := cmp.Or(m.VLLM, m.Anthropic, m.Gemini, m.OpenRouter, m.Groq, m.Mistral); window > 0 {
			byName[cmp.Or(m.ID, strings.TrimPrefix(m.Name, "models/"))] = int64(window)
		}
	}
	return byName
}
