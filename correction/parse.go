package correction

import (
	"errors"
	"reflect"
	"strings"

	"github.com/go-json-experiment/json"
	"github.com/go-json-experiment/json/jsontext"

	"andon/internal/lib/words"
)

// Parse reads one correction from strict JSON: names are case-sensitive, and it refuses unknown
// or repeated names, invalid UTF-8 and data after the value. It checks only the structure;
// Validate checks the meaning. It accepts ID and AppliedAt, since orders contain them. The
// error is a *FieldError.
func Parse(data []byte) (Correction, error) {
	var c Correction
	if err := json.Unmarshal(data, &c, json.RejectUnknownMembers(true)); err != nil {
		return Correction{}, shapeError(data, err)
	}
	// In the struct, some zeros mean the default. An operator who writes a zero does not mean
	// the default, so refuse it here.
	var given struct {
		Share  *float64 `json:"share"`
		Params struct {
			Drain     *Duration `json:"drain"`
			Threshold *float64  `json:"threshold"`
			Filter    struct {
				Threshold *float64 `json:"threshold"`
			} `json:"filter"`
		} `json:"params"`
	}
	if err := json.Unmarshal(data, &given); err != nil {
		return Correction{}, shapeError(data, err)
	}
	if given.Share != nil && *given.Share == 0 {
		return Correction{}, wrong("share", "0 would reach no subject; give 0 < share <= 1, or leave it out to reach all in scope")
	}
	if given.Params.Drain != nil && *given.Params.Drain == 0 {
		return Correction{}, wrong("params.drain", "0s leaves no time to drain; use level L3, or leave it out for 2m")
	}
	for _, f := range []struct {
		name  string
		given *float64
	}{{"params.threshold", given.Params.Threshold}, {"params.filter.threshold", given.Params.Filter.Threshold}} {
		if f.given != nil && *f.given == 0 {
			return Correction{}, wrong(f.name, "0 would be found in everything; give 0 < threshold <= 1, or leave it out for 0.5")
		}
	}
	return c, nil
}

// shapeError converts an error of the JSON decoder into a *FieldError.
func shapeError(data []byte, err error) *FieldError {
	var sem *json.SemanticError
	if !errors.As(err, &sem) {
		if syn, ok := errors.AsType[*jsontext.SyntacticError](err); ok {
			return invalidJSON(fieldPath(syn.JSONPointer), "not valid JSON: "+oneLine(syn.Err.Error()))
		}
		return invalidJSON("", "not valid JSON: "+oneLine(err.Error()))
	}
	field := fieldPath(sem.JSONPointer)
	if errors.Is(sem.Err, json.ErrUnknownName) {
		name := sem.JSONPointer.LastToken()
		allowed := namesAt(data, sem.JSONPointer.Parent())
		return &FieldError{Field: field, Detail: "unknown field " + quote(name), Allowed: allowed, Value: name, Code: "unknown_field"}
	}
	numeral := sem.GoType == reflect.TypeFor[Duration]() && sem.JSONKind != '"'
	if sem.Err != nil && !numeral {
		return wrong(field, oneLine(sem.Err.Error()))
	}
	return invalidJSON(field, "wrong type: "+kindName(sem.JSONKind)+" is not allowed here; "+wanted(sem.GoType))
}

func invalidJSON(field, detail string) *FieldError {
	return &FieldError{Field: field, Detail: detail, Code: "invalid_json"}
}

func kindName(k jsontext.Kind) string {
	switch k {
	case '[':
		return "a JSON array"
	case '{':
		return "a JSON object"
	case 't', 'f':
		return "a JSON boolean"
	}
	return "a JSON " + k.String()
}

// wanted says which JSON value a Go type needs.
func wanted(t reflect.Type) string {
	if t == nil {
		return "see the list of kinds"
	}
	if t == reflect.TypeFor[Duration]() {
		return `give a text such as "15m"`
	}
	switch t.Kind() {
	case reflect.String:
		return "give a text"
	case reflect.Bool:
		return "give true or false"
	case reflect.Int64:
		return "give a whole number"
	case reflect.Float64:
		return "give a number"
	case reflect.Slice:
		return "give a list of texts"
	case reflect.Struct:
		if t.PkgPath() == "time" {
			return `give a time such as "2026-11-23T15:04:05Z"`
		}
		return "give an object"
	case reflect.Map:
		return "give an object of numbers"
	}
	return "give another type"
}

// fieldPath converts "/scope/ips/3" into "scope.ips[3]".
func fieldPath(p jsontext.Pointer) string {
	var b strings.Builder
	for tok := range p.Tokens() {
		if tok != "" && strings.Trim(tok, "0123456789") == "" {
			b.WriteString("[" + tok + "]")
			continue
		}
		if b.Len() > 0 {
			b.WriteByte('.')
		}
		b.WriteString(words.Clip(tok, 64))
	}
	return b.String()
}

// namesAt returns the names that are allowed in an object of a correction. For params, these
// are the names of the correction's kind, if it can be read.
func namesAt(data []byte, at jsontext.Pointer) []string {
	switch at {
	case "":
		return jsonNames(reflect.TypeFor[Correction]())
	case "/scope", "/except":
		return jsonNames(reflect.TypeFor[Scope]())
	case "/params/filter":
		return jsonNames(reflect.TypeFor[Filter]())
	case "/params":
		var k struct {
			Kind Kind `json:"kind"`
		}
		if json.Unmarshal(data, &k) == nil {
			if names := paramNames[k.Kind]; names != nil {
				return names
			}
		}
		return jsonNames(reflect.TypeFor[Params]())
	}
	return nil
}

func jsonNames(t reflect.Type) []string {
	names := make([]string, 0, t.NumField())
	for i := range t.NumField() {
		name, _, _ := strings.Cut(t.Field(i).Tag.Get("json"), ",")
		names = append(names, name)
	}
	return names
}
