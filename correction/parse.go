package correction

import (
	"encoding/json/jsontext"
	"encoding/json/v2"
	"errors"
	"reflect"
	"strings"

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
				Threshold *float64  `json:"threshold"`
				HoldFor   *Duration `json:"hold_for"`
			} `json:"filter"`
		} `json:"params"`
	}
	if err := json.Unmarshal(data, &given); err != nil {
		return Correction{}, shapeError(data, err)
	}
	if given.Share != nil && *given.Share == 0 {
		return Correction{}, wrong("share", "A share of 0 would affect no callers. Use a value above 0 and up to 1, or omit it to affect all callers in scope.")
	}
	if given.Params.Drain != nil && *given.Params.Drain == 0 {
		return Correction{}, wrong("params.drain", "A drain period of 0s leaves running requests no time to finish. Use level L3, or omit the period to allow 2m.")
	}
	if d := given.Params.Filter.HoldFor; d != nil && *d == 0 {
		return Correction{}, refuseHoldTime(0)
	}
	for _, f := range []struct {
		name  string
		given *float64
	}{{"params.threshold", given.Params.Threshold}, {"params.filter.threshold", given.Params.Filter.Threshold}} {
		if f.given != nil && *f.given == 0 {
			return Correction{}, wrong(f.name, "A threshold of 0 would match every text. Use a value above 0 and up to 1, or omit it to use 0.5.")
		}
	}
	if c.Kind == Capability {
		c.Params.addReadyDefaults()
	}
	return c, nil
}

// shapeError converts an error of the JSON decoder into a *FieldError.
func shapeError(data []byte, err error) *FieldError {
	var sem *json.SemanticError
	if !errors.As(err, &sem) {
		if syn, ok := errors.AsType[*jsontext.SyntacticError](err); ok {
			return invalidJSON(fieldPath(syn.JSONPointer), "The correction is not valid JSON: "+oneLine(syn.Err.Error())+".")
		}
		return invalidJSON("", "The correction is not valid JSON: "+oneLine(err.Error())+".")
	}
	field := fieldPath(sem.JSONPointer)
	if errors.Is(sem.Err, json.ErrUnknownName) {
		name := sem.JSONPointer.LastToken()
		allowed := namesAt(data, sem.JSONPointer.Parent())
		return &FieldError{Field: field, Detail: "The correction has the unknown field " + words.QuoteInput(name) + ".", Allowed: allowed, Value: name, Code: "unknown_field"}
	}
	numeral := isDuration(sem.GoType) && sem.JSONKind != '"'
	if sem.Err != nil && !numeral {
		return wrong(field, oneLine(sem.Err.Error()))
	}
	return invalidJSON(field, "This field cannot be "+kindName(sem.JSONKind)+". "+wanted(sem.GoType))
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
		return "For the expected type, run: andon corrections kinds"
	}
	if isDuration(t) {
		return `Use a duration string such as "15m".`
	}
	switch t.Kind() {
	case reflect.String:
		return "Use a string."
	case reflect.Bool:
		return "Use true or false."
	case reflect.Int64:
		return "Use a whole number."
	case reflect.Float64:
		return "Use a number."
	case reflect.Slice:
		if t.Elem().Kind() == reflect.Struct {
			return "Use a list of objects."
		}
		return "Use a list of strings."
	case reflect.Struct:
		if t.PkgPath() == "time" {
			return `Use a time such as "2026-11-23T15:04:05Z".`
		}
		return "Use an object."
	case reflect.Map:
		return "Use an object whose values are numbers."
	}
	return "Use a value of another type."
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
	case "/params/instruct":
		return jsonNames(reflect.TypeFor[Instruction]())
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

func isDuration(t reflect.Type) bool {
	return t == reflect.TypeFor[Duration]() || t == reflect.TypeFor[Window]()
}
