package wire

import (
	"cmp"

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

// AppendModels appends the models between a prefix and a suffix, or for OpGetModel only the first model.
func AppendModels(dst []byte, rt Route, names []string, prefix, suffix string, appendModel func(dst []byte, name string) []byte) []byte {
	if rt.Op == OpGetModel {
		return AppendJoined(dst, names[:min(len(names), 1)], appendModel)
	}
	dst = append(dst, prefix...)
	dst = AppendJoined(dst, names, appendModel)
	return append(dst, suffix...)
}

// AppendJoined appends an item for each name, separated by commas.
func AppendJoined(dst []byte, names []string, appendItem func(dst []byte, name string) []byte) []byte {
	for i, name := range names {
		if i > 0 {
			dst = append(dst, ',')
		}
		dst = appendItem(dst, name)
	}
	return dst
}
