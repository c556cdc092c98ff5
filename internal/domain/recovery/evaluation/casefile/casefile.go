// Package casefile reads the YAML file of a regression case, and judges answers by its CEL expression. It also
// converts the datasets of other evaluation tools into such files.
//
// Read reports every fault with its line. A file that it accepts has only requests that are answered at
// once and whose output is bounded, so the most that a call can cost is known before it is sent. The
// package does no I/O.
package casefile

import (
	"cmp"
	_ "embed"
	"errors"
	"fmt"
	"regexp"
	"strings"
	"time"

	"cel.dev/cel-go/cel"

	"andon/correction"
	"andon/internal/lib/detect"
	"andon/internal/lib/field"
	"andon/internal/lib/words"
	"andon/internal/lib/yamlfile"
	"andon/internal/wire/sample"
	"andon/plan"
)

// Limits and defaults of a case file.
const (
	MaxSize = 1 << 20 // bytes

	maxRequests, maxKeep   = 20, 20
	maxRuns, defaultRuns   = 1000, 20
	maxTokens, usualTokens = 1_000_000, 1024
)

// Example is a case for the models of andon dev. It fails 6 of 20 runs on sim-large-0, and none on sim-large-1.
//
//go:embed example.yaml
var Example string

// Hint is the next step for someone whose file cannot be read.
const Hint = "For the YAML, JSON Lines and CSV formats of an eval: andon evals create --help"

// File is a regression case.
type File struct {
	Name            string    `json:"name"`
	Model           string    `json:"model"`
	IncidentVersion string    `json:"incident_version"` // "": the one that is served when the case is added
	Fix             Fix       `json:"fix"`
	Runs            int       `json:"runs"`
	MaxTokens       int64     `json:"max_tokens"` // of the answer to a Prompt
	Requests        []Request `json:"requests"`
	Judge           Judge     `json:"judge"`

	MaxFailureRate plan.FailureRate `json:"max_failure_rate,omitzero"`

	name    string
	places  map[string]yamlfile.Place
	program cel.Program
}

// Fix is what should keep the case from failing.
type Fix struct {
	Version string   `json:"version"` // "": the one that is served
	Keep    []string `json:"keep"`    // ids of corrections that stay in force
}

// Request is either a prompt, or a path and a body as a caller has sent them.
type Request struct {
	Prompt string `json:"prompt"`
	Path   string `json:"path"`
	Body   string `json:"body"`
}

// Judge says which answers fail. It has one of Filter, Detector and CEL.
type Judge struct {
	Filter    *Patterns `json:"filter"`
	Detector  string    `json:"detector"` // a classifier of the gateways
	Threshold float64   `json:"threshold"`
	CEL       string    `json:"cel"`
}

// Patterns are as in correction.Filter.
type Patterns struct {
	Patterns []string `json:"patterns"`
	Regexps  []string `json:"regexps"`
	Exact    bool     `json:"exact"`
}

// Kind returns filter, detector or cel.
func (j *Judge) Kind() string {
	switch {
	case j.Filter != nil:
		return "filter"
	case j.Detector != "":
		return "detector"
	}
	return "cel"
}

// AsFilter returns the filter that a gateway judges by; nil for a CEL judge.
func (j *Judge) AsFilter() *correction.Filter {
	f := &correction.Filter{Direction: "output", Action: "block", Detector: j.Detector, Threshold: j.Threshold}
	if p := j.Filter; p != nil {
		f.Detector, f.Patterns, f.Regexps, f.Exact = correction.DetectorPatterns, p.Patterns, p.Regexps, p.Exact
	}
	if f.Detector == "" {
		return nil
	}
	return f
}

// Read reads and checks a case file. name is what errors call it.
func Read(name string, data []byte) (*File, error) { return read(name, data, MaxSize) }

// ReadStored is Read for the file of an existing eval, which is larger if it has recorded requests.
func ReadStored(name string, data []byte) (*File, error) { return read(name, data, MaxReplaySize) }

func read(name string, data []byte, maxSize int) (*File, error) {
	if len(data) > maxSize {
		return nil, fmt.Errorf("the eval file %s is too large (%d bytes, and the limit is %d)", name, len(data), maxSize)
	}
	r := &yamlfile.Reader{Tag: "json", MaxWords: MaxSize, Places: map[string]yamlfile.Place{}}
	f := &File{name: name, Runs: defaultRuns, MaxTokens: usualTokens}
	r.Read(name, data, f)
	if f.places = r.Places; len(r.Faults) == 0 {
		f.check(func(path, detail string) {
			if detail != "" {
				r.Add(*f.Fault(path, detail))
			}
		})
	}
	var faults []error
	for i := range r.Faults {
		faults = append(faults, &r.Faults[i])
	}
	if faults != nil {
		return nil, errors.Join(faults...)
	}
	return f, nil
}

// Fault returns an error about the value at a path, with its line, or that of the nearest value around it.
func (f *File) Fault(path, detail string, allowed ...string) *yamlfile.Fault {
	at := path
	for f.places[at].Line == 0 && at != "" {
		at = at[:max(0, strings.LastIndexAny(at, ".["))]
	}
	return &yamlfile.Fault{Position: cmp.Or(f.places[at].Position, yamlfile.Position{File: f.name}), Path: path, Detail: detail, Allowed: allowed}
}

// wrong reports a fault of the value at a path, unless detail is "".
type wrong func(path, detail string)

var likeID = regexp.MustCompile(`^ev-[0-9]+$`)

func between(n, most int64, what string) string {
	if n < 1 || n > most {
		return fmt.Sprintf("has %d %s, but must have 1 to %d", n, what, most)
	}
	return ""
}

func (f *File) check(wrong wrong) {
	if f.Name == "" || field.Label(f.Name) != "" || likeID.MatchString(f.Name) {
		wrong("name", "an eval's name must start with a letter, have at most 64 lowercase letters, digits, - and _, and not look like an ID such as ev-1")
	}
	if f.Model == "" {
		wrong("model", "missing")
	}
	for _, v := range [][2]string{{"model", f.Model}, {"incident_version", f.IncidentVersion}, {"fix.version", f.Fix.Version}} {
		if v[1] != "" {
			wrong(v[0], field.Name(v[1], correction.MaxValueBytes))
		}
	}
	if len(f.Fix.Keep) > maxKeep {
		wrong("fix.keep", between(int64(len(f.Fix.Keep)), maxKeep, "corrections"))
	}
	wrong("runs", between(int64(f.Runs), maxRuns, "runs"))
	wrong("max_tokens", between(f.MaxTokens, maxTokens, "tokens"))
	wrong("requests", between(int64(len(f.Requests)), maxRequests, "requests"))
	for i, r := range f.Requests {
		f.checkRequest(fmt.Sprintf("requests[%d]", i), r, wrong)
	}
	f.checkJudge(wrong)
}

func (f *File) checkRequest(at string, r Request, wrong wrong) {
	if (r.Prompt == "") == (r.Path == "") || (r.Path == "") != (r.Body == "") {
		wrong(at, "each request needs either a prompt, or both a path and a body")
		return
	}
	if r.Prompt != "" {
		return
	}
	switch q, ok := sample.Read(r.Path, r.Body); {
	case !sample.Answers(r.Path) || strings.ContainsAny(r.Path, "?# "):
		wrong(at+".path", "the path must be an API route that generates a response, such as /v1/chat/completions, with no query string")
	case !ok:
		wrong(at+".body", "the body is not a valid request for this path; write the JSON as a YAML text block, after \"body: |\"")
	case q.Model != f.Model:
		wrong(at+".body", "the request names the model "+words.QuoteInput(q.Model)+"; use the eval's model, "+f.Model+", which Andon replaces with each version that it tests")
	case q.Features&correction.Streaming != 0:
		wrong(at+".body", "an eval's requests cannot use streaming, because the whole response is judged at once; turn streaming off")
	case q.OutputTokens < 1 || q.OutputTokens > maxTokens || q.Choices > maxRuns:
		wrong(at+".body", fmt.Sprintf("the request must set a limit of 1 to %d output tokens, so that the eval's cost is capped", maxTokens))
	}
}

func (f *File) checkJudge(wrong wrong) {
	j, given := &f.Judge, 0
	for _, is := range []bool{j.Filter != nil, j.Detector != "", j.CEL != ""} {
		if is {
			given++
		}
	}
	switch {
	case given != 1:
		wrong("judge", "an eval's judge needs exactly one of filter, detector and cel")
	case j.Threshold != 0 && j.Detector == "":
		wrong("judge.threshold", "a threshold applies only to a detector; set judge.detector, or remove the threshold")
	case j.CEL != "":
		var err error
		if f.program, err = compile(j.CEL); err != nil {
			wrong("judge.cel", err.Error())
		}
	default:
		c := correction.Correction{Kind: correction.Capability, Params: correction.Params{Filter: j.AsFilter()}, Scope: correction.Scope{All: true}, Reason: "judge"}
		if e := (*correction.FieldError)(nil); errors.As(c.Validate(time.Time{}), &e) {
			at := "judge"
			if j.Filter != nil {
				at = "judge.filter"
			}
			wrong(at+strings.TrimPrefix(e.Field, "params.filter"), e.Detail)
		} else if p := j.Filter; p != nil {
			if _, err := detect.Compile(detect.Spec{Literals: p.Patterns, Regexps: p.Regexps, Fold: !p.Exact}); err != nil {
				wrong("judge.filter", err.Error())
			}
		}
	}
}

// Calls returns the eval's requests. build turns a plain prompt into a request that the model takes. ok is false if it
// cannot.
func (f *File) Calls(build func(prompt string, maxTokens int64) (sample.Request, bool)) (all []sample.Request, ok bool) {
	for _, r := range f.Requests {
		made := sample.Request{Path: r.Path, Header: sample.Headers(r.Path), Body: r.Body}
		if r.Prompt != "" {
			made, ok = build(r.Prompt, f.MaxTokens)
			if !ok {
				return nil, false
			}
		}
		all = append(all, made)
	}
	return all, true
}
