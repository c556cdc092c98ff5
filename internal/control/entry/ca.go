package entry

import (
	"time"

	"andon/internal/lib/words"
)

const (
	TypeCAAnnounced = "ca.announced"
	TypeCAWithdrawn = "ca.withdrawn"
	TypeCAMoved     = "ca.gateway_moved"      // a gateway connected with a certificate of the other CA
	TypeCAOverdue   = "ca.withdrawal_overdue" // gateways or tokens still depend on the CA to be withdrawn
	TypeCAEnding    = "ca.certificate_ending" // a CA or a certificate expires soon
)

// A CA is replaced by two entries. Between CAAnnounced and CAWithdrawn both are trusted.
// Until then the control plane's listeners show certificates of the former one, so clients
// that know either of the two can connect. Gateways ask for the CAs each minute, save them
// to disk before they use them, and show by their next certificate that they know the new
// one.

// CAAnnounced announces the next CA.
type CAAnnounced struct {
	Authority     string    `json:"authority"`               // fingerprint
	Former        string    `json:"former"`                  // the one in use until it is withdrawn
	Certificate   string    `json:"certificate"`             // PEM
	IssuesFrom    time.Time `json:"issues_from"`             // when it begins to issue gateways' certificates
	WithdrawAfter time.Time `json:"withdraw_after,omitzero"` // when the former is withdrawn, if nothing depends on it any more; missing: only by command
	Reason        string    `json:"reason"`
}

// CAWithdrawn ends the trust in a CA.
type CAWithdrawn struct {
	Authority string   `json:"authority"`
	Remains   string   `json:"remains"`           // the one still in use
	CutOff    []string `json:"cut_off,omitempty"` // gateways that depended on it and have to join again
	Reason    string   `json:"reason"`
}

// CAMoved records which CA's certificate a gateway uses.
type CAMoved struct {
	ID        string `json:"id"` // of the credential
	Gateway   string `json:"gateway"`
	Authority string `json:"authority"`
}

type CAOverdue struct {
	Authority string   `json:"authority"`
	Gateways  []string `json:"gateways,omitempty"` // the first of those that depend on it
	Tokens    []string `json:"tokens,omitempty"`   // likewise, open join tokens
}

// CAEnding warns that something expires. It is written once for each lead time.
type CAEnding struct {
	About string    `json:"about"` // authority, credential, certificate
	Name  string    `json:"name"`  // fingerprint, gateway, or name of the listener in the configuration
	Ends  time.Time `json:"ends"`
	Ahead string    `json:"ahead"` // lead time: 720h0m0s
}

func (b *CAEnding) Key() string {
	return b.About + " " + b.Name + " " + b.Ends.UTC().Format(time.RFC3339) + " " + b.Ahead
}

// Text describes the entry.
func (b CAOverdue) Text() string {
	return "The old certificate authority " + ShortPrint(b.Authority) + " is due to be withdrawn, but is still used by " + FewNames(append(b.Gateways, b.Tokens...)) + ". For details: andon gateways ca show"
}

// Text describes the entry.
func (b CAEnding) Text() string {
	on := b.Ends.Format(time.DateOnly)
	switch b.About {
	case "authority":
		return "Andon's certificate authority expires on " + on + ". Replace it before then: andon gateways ca rotate"
	case "credential":
		return "The certificate of gateway " + b.Name + " expires on " + on + ", and the gateway is not renewing it. Check its connection, because it gets no policy updates after that date."
	}
	return "The TLS certificate of " + b.Name + " expires on " + on + ". Replace the certificate and key files before then."
}

// MaxCANames is how many gateways and tokens an error or an alarm names.
const MaxCANames = 20

// ShortPrint shortens a fingerprint for display.
func ShortPrint(p string) string { return p[:min(len(p), 16)] }

// FewNames lists the first names and how many more there are.
func FewNames(names []string) string { return words.Few(names, MaxCANames) }
