package main

import (
	"context"
	"errors"
	"net/http"
	"os/exec"
	"regexp"
	"slices"
	"strings"
	"time"

	"andon/internal/console/consoletest"
	"andon/internal/ops"
)

// subject is an operation, a page or a command.
type subject struct {
	name string
	do   func(context.Context, *installation) error
	undo func(context.Context, *installation) error // optional, and not timed
}

func (s subject) measure(ctx context.Context, in *installation) (time.Duration, error) {
	began := time.Now()
	err := s.do(ctx, in)
	took := time.Since(began)
	if err == nil && s.undo != nil {
		err = s.undo(ctx, in)
	}
	return took, err
}

var errNoRecord = errors.New("no such record")

// listThings returns the records that pages and operations are about, by the names that consoletest uses.
func (in *installation) listThings() map[string]string {
	return map[string]string{
		"correction": "c-1", "incident": "i-1", "key": "k-1", "request": in.requestID,
		"model": "sim-large", "org": "acme-1", "gateway": "gw-1",
	}
}

func listSubjects() []subject {
	return slices.Concat(listOperations(), listPages(), listCommands())
}

// pathParameter matches a collection and its parameter, such as "/keys/{id}".
var pathParameter = regexp.MustCompile(`/([a-z-]+)s/\{\w+\}`)

func listOperations() (subjects []subject) {
	for _, spec := range ops.All() {
		if spec.Method() != http.MethodGet {
			continue
		}
		subjects = append(subjects, subject{name: spec.Pattern(), do: func(ctx context.Context, in *installation) error {
			things := in.listThings()
			things["point"] = things["gateway"]
			things["after-action"] = things["incident"]
			path := spec.Path()
			if match := pathParameter.FindStringSubmatch(path); match != nil && things[match[1]] != "" {
				path = strings.Replace(path, match[0], "/"+match[1]+"s/"+things[match[1]], 1)
			}
			if strings.Contains(path, "{") {
				return errNoRecord
			}
			_, _, err := in.send(ctx, http.MethodGet, in.Control+path, in.Token, "")
			return err
		}})
	}
	return subjects
}

func listPages() (subjects []subject) {
	for _, page := range consoletest.Pages {
		subjects = append(subjects, subject{name: "page " + page.Path, do: func(ctx context.Context, in *installation) error {
			path, err := page.Address(in.listThings())
			if err != nil {
				return errNoRecord
			}
			_, _, err = in.send(ctx, http.MethodGet, in.Control+path, "", "")
			return err
		}})
	}
	return subjects
}

func listCommands() (subjects []subject) {
	for _, line := range []string{
		"status", "corrections", "corrections show c-1", "incidents", "incidents show i-1", "cases", "requests", "models", "gateways",
		"keys list", "callers usage", "explain org=acme-1", "changes", "agents", "ledger log",
	} {
		subjects = append(subjects, subject{name: "andon " + line, do: func(ctx context.Context, in *installation) error {
			_, err := in.runCommand(ctx, line)
			return err
		}})
	}
	for _, line := range []string{"stop sim-large --reason Test", "block org=acme-1 --reason Test"} {
		var output string
		subjects = append(subjects, subject{
			name: "andon " + line,
			do: func(ctx context.Context, in *installation) (err error) {
				output, err = in.runCommand(ctx, line)
				return err
			},
			undo: func(ctx context.Context, in *installation) error {
				_, err := in.runCommand(ctx, "lift --reason Test "+correctionID.FindString(output))
				return err
			},
		})
	}
	return subjects
}

var correctionID = regexp.MustCompile(`\bc-\d+`)

func (in *installation) runCommand(ctx context.Context, line string) (string, error) {
	output, err := exec.CommandContext(ctx, in.program, append([]string{"--dev", in.dir}, strings.Fields(line)...)...).Output()
	return string(output), err
}
