package status

import (
	"context"
	"encoding/json/jsontext"
	"strconv"

	"andon/api"
	"andon/internal/cli/term"
	"andon/internal/ops"
)

// This file asks the control plane for no more than each kind of output shows.

// readForScreen returns the status with only the corrections that fit a screen.
func (c *command) readForScreen(ctx context.Context, cl *term.Client) (*status, error) {
	s := &status{}
	err := ops.Call(ops.GetOverview).With("summary", strconv.Itoa(screenRows)).Message.Do(ctx, &cl.Client, s)
	return s, err
}

// readForTable returns the status with all corrections, but without their details for each gateway.
func (c *command) readForTable(ctx context.Context, cl *term.Client) (*status, error) {
	s := &status{}
	err := ops.Call(ops.GetOverview).WithFlag("brief", true).Message.Do(ctx, &cl.Client, s)
	if err != nil {
		return nil, err
	}
	s.Corrections, err = appendPages(ctx, cl, s.Corrections, s.Next, true)
	s.Next = ""
	return s, err
}

// statusForJSON is a status whose corrections stay as the control plane has encoded them.
type statusForJSON struct {
	Revision    uint64           `json:"revision"`
	Points      []api.Point      `json:"points"`
	Corrections []jsontext.Value `json:"corrections"`
	status
}

// readForJSON returns the whole status as a value to encode.
func (c *command) readForJSON(ctx context.Context, cl *term.Client) (any, error) {
	s := &statusForJSON{}
	err := ops.Call(ops.GetOverview).Message.Do(ctx, &cl.Client, s)
	if err != nil {
		return nil, err
	}
	s.Corrections, err = appendPages(ctx, cl, s.Corrections, s.Next, false)
	s.Next = ""
	return s, err
}

// appendPages appends the active and scheduled corrections that follow the ID after, unless that is empty.
func appendPages[T any](ctx context.Context, cl *term.Client, corrections []T, after string, isBrief bool) ([]T, error) {
	request := ops.Call(ops.ListCorrections).With("state", "active", "scheduled").With("limit", "500").WithFlag("brief", isBrief)
	var pages [][]T
	count := len(corrections)
	for after != "" {
		page := struct {
			Corrections []T    `json:"corrections"`
			Next        string `json:"next"`
		}{Corrections: make([]T, 0, 500)}
		if err := request.With("after", after).Message.Do(ctx, &cl.Client, &page); err != nil {
			return nil, err
		}
		pages = append(pages, page.Corrections)
		count += len(page.Corrections)
		after = page.Next
	}
	all := append(make([]T, 0, count), corrections...)
	for _, page := range pages {
		all = append(all, page...)
	}
	return all, nil
}
