package config

import (
	"encoding"
	"fmt"
	"reflect"
	"strconv"
	"strings"
	"time"

	"andon/correction"
	"andon/internal/lib/yamlfile"
)

// span formats a duration without zero parts and without days: "24h", "2m30s".
func span(d time.Duration) string {
	s := d.String()
	if strings.HasSuffix(s, "m0s") {
		s = s[:len(s)-2]
	}
	if strings.HasSuffix(s, "h0m") {
		s = s[:len(s)-2]
	}
	return s
}

// set parses text into a scalar field, or a comma-separated list into a []string.
func set(v reflect.Value, text string) error {
	switch p := v.Addr().Interface().(type) {
	case *string:
		*p = text
	case *[]string:
		*p = nil
		for _, s := range strings.Split(text, ",") {
			if s = strings.TrimSpace(s); s != "" {
				*p = append(*p, s)
			}
		}
	case *time.Duration:
		d, err := correction.ParseDuration(strings.TrimSpace(text))
		if err != nil {
			return fmt.Errorf("%q is not a duration. Use a number with a unit, such as 15s, 2m, 1h or 7d", text)
		}
		*p = time.Duration(d)
	case *int:
		n, err := strconv.ParseUint(strings.TrimSpace(text), 10, 31)
		if err != nil {
			return fmt.Errorf("%q is not a whole number of 0 or more", text)
		}
		*p = int(n)
	case *bool:
		yes, err := strconv.ParseBool(strings.TrimSpace(text))
		if err != nil {
			return fmt.Errorf("%q is not a Boolean value. Use true or false", text)
		}
		*p = yes
	case **bool: // It is true by default, and so nil until it is set.
		*p = new(bool)
		return set(v.Elem(), text)
	case encoding.TextUnmarshaler:
		return p.UnmarshalText([]byte(text))
	default:
		return fmt.Errorf("this setting is a section or a list, so it cannot be set to a single value")
	}
	return nil
}

// walk calls fn with the path of every setting below the section v. A list of sections, such as
// the upstreams, is one setting.
func walk(v reflect.Value, prefix string, fn func(path string, v reflect.Value)) {
	for _, field := range yamlfile.ListFields(v, "yaml") {
		path := yamlfile.Join(prefix, field.Name)
		if field.Value.Kind() == reflect.Struct {
			walk(field.Value, path, fn)
		} else {
			fn(path, field.Value)
		}
	}
}

func isSectionList(v reflect.Value) bool {
	return v.Kind() == reflect.Slice && v.Type().Elem().Kind() == reflect.Struct
}

// each calls fn with the path of every value that a variable or a flag can set. It skips lists
// of sections.
func each(v reflect.Value, prefix string, fn func(path string, v reflect.Value)) {
	walk(v, prefix, func(path string, f reflect.Value) {
		if !isSectionList(f) {
			fn(path, f)
		}
	})
}
