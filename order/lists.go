package order

import "fmt"

// ListRef identifies one version of a named list. Its content is transferred separately, by its
// digest.
type ListRef struct {
	Name      string `json:"name"`
	Dimension string `json:"dimension"` // of a scope: "users", "ips"
	Digest    Hash   `json:"digest"`    // of the content; never zero
	Entries   int64  `json:"entries"`
	Bytes     int64  `json:"bytes"` // of the content

	Pseudonyms bool `json:"pseudonyms,omitzero"` // a list of users that may hold pseudonyms
}

func listName(l *ListRef) string { return l.Name }

func (l *ListRef) check() error {
	if l.Dimension == "" || l.Digest.IsZero() || l.Entries < 1 || l.Bytes < 1 {
		return fmt.Errorf("%w: the policy's reference to caller list %q is incomplete (dimension %q, digest %.12s, %d entries, %d bytes)", ErrMalformed, l.Name, l.Dimension, l.Digest, l.Entries, l.Bytes)
	}
	return nil
}

// mergeLists is merge for lists, and checks them.
func mergeLists(old, put []ListRef, drop []string) ([]ListRef, error) {
	for i := range put {
		if err := put[i].check(); err != nil {
			return nil, err
		}
	}
	return merge(old, put, drop, listName)
}

// checkLists checks that lists are sorted, unique and complete.
func checkLists(lists []ListRef) error {
	if !ascending(lists, listName) {
		return fmt.Errorf("%w: the names of the policy's caller lists are missing, duplicated or unsorted", ErrMalformed)
	}
	for i := range lists {
		if err := lists[i].check(); err != nil {
			return err
		}
	}
	return nil
}

// SubjectList is the subject on which gateways request the content of lists: gateway → control,
// request [ListRequest] → [ListAnswer]. Nothing is signed, since the gateway checks the hash.
const SubjectList = "andon.list"

// ListRequest asks for one part of a list's content.
type ListRequest struct {
	Digest Hash `json:"digest"`
	Chunk  int  `json:"chunk"` // from 1; 0 is the manifest, whose hash the digest is

	// Length, if it is not 0, asks for only so many bytes of a chunk, from Offset on. The control plane
	// does not check them against the chunk's hash.
	Offset int `json:"offset,omitzero"`
	Length int `json:"length,omitzero"`
}

// ListAnswer is the first byte of an answer to a [ListRequest].
type ListAnswer byte

// The answers. The requested data follows ListPart; nothing follows the others.
const (
	ListPart    ListAnswer = 'p'
	ListUnknown ListAnswer = 'u' // no list in force has this digest, since it was replaced
	ListLost    ListAnswer = 'l' // the list is in force, but its content can no longer be read
)

// ListHeld is the state of one list at a gateway.
type ListHeld struct {
	Digest  Hash   `json:"digest,omitzero"`   // digest of the content in use; zero: none
	Lost    bool   `json:"lost,omitempty"`    // the content was lost; until it is loaded again, everyone counts as listed
	Loading Hash   `json:"loading,omitzero"`  // digest of the content that is being fetched
	Percent int    `json:"percent,omitempty"` // progress of fetching it
	Error   string `json:"error,omitempty"`   // why it cannot be fetched
}
