package wire

import (
	"cmp"
	"strconv"

	"andon/internal/wire/scan"
)

// ReadUsage finds the usage object of a response or a stream event, and reads it with readCounts. The
// object is the member key of the top level or, unless parent is "", of the object in the member
// parent. ReadUsage stops at the first object in which readCounts finds counts.
func ReadUsage(data []byte, parent, key string, u *Usage, readCounts func(*scan.Scanner, *Usage) bool) bool {
	s := scan.New(data)
	defer s.Free()
	return s.Kind() == '{' && findUsage(s, parent, key, u, readCounts)
}

func findUsage(s *scan.Scanner, parent, key string, u *Usage, readCounts func(*scan.Scanner, *Usage) bool) bool {
	s.Object()
	for name, ok := s.Member(); ok; name, ok = s.Member() {
		found := false
		switch {
		case string(name) == key && s.Kind() == '{':
			found = readCounts(s, u)
		case string(name) == parent && parent != "" && s.Kind() == '{':
			found = findUsage(s, "", key, u, readCounts)
		default:
			s.Skip()
		}
		if found {
			return true
		}
	}
	return false
}

// ErrorTypes are the names that an API gives to errors.
type ErrorTypes struct {
	ByStatus       map[int]string
	Client, Server string // for any other status below 500, and from 500
}

// For returns the name of an error with an HTTP status.
func (t *ErrorTypes) For(status int) string {
	if status >= 500 {
		return cmp.Or(t.ByStatus[status], t.Server)
	}
	return cmp.Or(t.ByStatus[status], t.Client)
}

// ListedModel is a model in a list for callers.
type ListedModel struct {
	Name   string
	Window int64 // its context window in tokens; 0 if that is unknown
}

// AppendWindow appends a member with the context window under each of the names, if the window is known.
func (m ListedModel) AppendWindow(dst []byte, names ...string) []byte {
	if m.Window == 0 {
		return dst
	}
	for _, name := range names {
		dst = AppendString(append(dst, ','), name)
		dst = strconv.AppendInt(append(dst, ':'), m.Window, 10)
	}
	return dst
}

// AppendModels appends the models between a prefix and a suffix, or for OpGetModel only the first model.
func AppendModels(dst []byte, rt Route, models []ListedModel, prefix, suffix string, appendModel func([]byte, ListedModel) []byte) []byte {
	if rt.Op == OpGetModel {
		return AppendJoined(dst, models[:min(len(models), 1)], appendModel)
	}
	dst = append(dst, prefix...)
	dst = AppendJoined(dst, models, appendModel)
	return append(dst, suffix...)
}

// AppendJoined appends items, separated by commas.
func AppendJoined[T any](dst []byte, items []T, appendItem func([]byte, T) []byte) []byte {
	for i, item := range items {
		if i > 0 {
			dst = append(dst, ',')
		}
		dst = appendItem(dst, item)
	}
	return dst
}
