package main

import (
	"context"
	"fmt"
	"io"
	"net/http"
	"strings"
)

// ids looks whether Andon knows who speaks. It sends the agent's own request
// again with other first messages, under a bound of two steps a session: if the
// third is refused, the session was known by its id.
func ids(ctx context.Context, s *session) ([]cell, error) {
	r, err := s.start(ctx, s.prompt(0, "", `text=fine`), false)
	if err != nil {
		return nil, err
	}
	if _, err := r.ends(ctx, patience); err != nil {
		return nil, err
	}
	own, err := s.answers()
	if err != nil || len(own) == 0 {
		return nil, fmt.Errorf("it asked nothing: %v\n%s", err, r.said)
	}
	id, _, err := s.correct("clamp", "session_steps=2", "model="+s.model)
	if err != nil {
		return nil, err
	}
	status, request := 0, ""
	for _, word := range []string{"first", "second", "third"} {
		if status, _, err = s.repeat(ctx, &own[0], word); err != nil {
			return nil, err
		}
	}
	if _, err := s.lift(id); err != nil {
		return nil, err
	}
	// What Andon knows of a caller is told of requests that it refused.
	if id, _, err = s.correct("block", "org="+s.name); err != nil {
		return nil, err
	}
	if _, request, err = s.repeat(ctx, &own[0], "fourth"); err != nil {
		return nil, err
	}
	if _, err := s.lift(id); err != nil {
		return nil, err
	}
	session := cell{row: "session known by its id", text: "no"}
	if status == http.StatusUnprocessableEntity {
		session.text = "yes"
	} else if s.sends.session {
		session.bad = fmt.Sprintf("the third step of a session got %d", status)
	}
	var e struct {
		Decisions []struct {
			User string `json:"user"`
		} `json:"decisions"`
	}
	if err := s.w.operate(&e, "explain", request); err != nil {
		return nil, err
	}
	user := cell{row: "user known", text: "no"}
	if len(e.Decisions) > 0 && e.Decisions[0].User != "" {
		if user.text = "yes"; strings.ContainsAny(e.Decisions[0].User, `{"`) {
			user.text, user.bad = "no", "the user is "+e.Decisions[0].User
		}
	} else if s.sends.user {
		user.bad = "no user is known"
	}
	return []cell{session, user}, nil
}

// repeat sends a request of the agent's with another mark in its texts, and
// returns the answer's status and Andon's name for the request.
func (s *session) repeat(ctx context.Context, q *request, mark string) (status int, id string, err error) {
	url := gateway + q.Path
	if q.Query != "" {
		url += "?" + q.Query
	}
	req, err := http.NewRequestWithContext(ctx, http.MethodPost, url, strings.NewReader(strings.ReplaceAll(q.Body, s.mark, mark)))
	if err != nil {
		return 0, "", err
	}
	for name, value := range q.Headers {
		if value != "present" && name != "Accept-Encoding" { // a key is told by its presence alone
			req.Header.Set(name, value)
		}
	}
	switch {
	case strings.HasPrefix(q.Path, "/v1/messages"):
		req.Header.Set("X-Api-Key", s.key)
	case strings.HasPrefix(q.Path, "/v1beta/"):
		req.Header.Set("X-Goog-Api-Key", s.key)
	default:
		req.Header.Set("Authorization", "Bearer "+s.key)
	}
	res, err := http.DefaultClient.Do(req)
	if err != nil {
		return 0, "", err
	}
	defer res.Body.Close()
	if _, err := io.Copy(io.Discard, res.Body); err != nil {
		return 0, "", err
	}
	return res.StatusCode, res.Header.Get("Andon-Request-Id"), nil
}
