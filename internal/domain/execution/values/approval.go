package values

import (
	"cmp"
	"io"
	"net/http"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"andon/internal/domain/recovery/evaluation/casefile"
	"andon/internal/lib/slicesx"
)

var correctionSubject = regexp.MustCompile(`^(c-[0-9]+)( |$)`)

// SelectCorrectionIDs returns the corrections that subjects name. A subject can be a part of one, such as "c-3 acme".
func SelectCorrectionIDs(subjects []string) (ids []string) {
	for _, subject := range subjects {
		if match := correctionSubject.FindStringSubmatch(subject); match != nil {
			ids = slicesx.AppendUnique(ids, match[1])
		}
	}
	return ids
}

// maxEvalBytes is about how much of an eval's requests is listed.
const maxEvalBytes = 4 * maxRowBytes

// ReadEval reads the file of an eval, and lists what makes a response fail and which requests are sent.
func ReadEval(file io.Reader) (Rows, error) {
	data, err := io.ReadAll(io.LimitReader(file, casefile.MaxSize+1))
	if err != nil {
		return nil, err
	}
	f, err := casefile.Read("", data)
	if err != nil {
		return nil, err
	}
	var rows Rows
	if filter := f.Judge.Filter; filter != nil {
		rows.addLiterals("Fails on patterns", filter.Patterns)
		rows.addLiterals("Fails on regular expressions", filter.Regexps)
		if filter.Exact {
			rows.addText("Matching", "Exact")
		}
	}
	rows.addText("Detector", f.Judge.Detector)
	rows.addThreshold(f.Judge.Threshold)
	rows.addText("Fails when", f.Judge.CEL)
	if slices.ContainsFunc(f.Requests, func(r casefile.Request) bool { return r.Prompt != "" }) {
		rows.addText("Output tokens", "At most "+strconv.FormatInt(f.MaxTokens, 10)+" per prompt")
	}
	const markupBytes = 60
	size := 0
	for i, r := range f.Requests {
		if size >= maxEvalBytes {
			return append(rows, Row{Label: "More prompts", Values: []string{strconv.Itoa(len(f.Requests) - i)}, Partial: true}), nil
		}
		text := cmp.Or(r.Prompt, strings.Join([]string{http.MethodPost, r.Path, r.Body}, " "))
		rows.addText("Prompt "+strconv.Itoa(i+1), text)
		rows[len(rows)-1].Literal = true
		size += min(len(text), maxRowBytes) + markupBytes
	}
	return rows, nil
}
