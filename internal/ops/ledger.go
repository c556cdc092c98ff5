package ops

import (
	"net/http"

	"andon/api"
	"andon/api/openapi"
)

// The audit log and its witnesses.

var (
	mayReadLedger        = allow("ledger.read", Readers)
	MayReadLedgerEntries = allow("ledger.read_entries", auditors)
	mayReadEvents        = allow("event.read", Readers)
)

var ListWitnesses = declare[None, api.Witnesses](Spec{
	Route:      "GET /ledger/witnesses",
	ID:         "listWitnesses",
	Summary:    "List the witnesses that cosign the audit log, with how many entries each has signed and when",
	Permission: allow("witness.read", Readers),
	Returns:    "Gateways and external witnesses",
})

var GetCheckpoint = declare[None, Raw](Spec{
	Route:      "GET /ledger/checkpoint",
	ID:         "getCheckpoint",
	Summary:    "Get the signed checkpoint of the audit log, with its cosignatures",
	Permission: mayReadLedger,
	Params:     []Param{number("cosigned", "return the newest checkpoint with at least this many cosignatures", 0, 64)},
	Responses: []Response{
		{Status: http.StatusOK, Body: openapi.Raw{Type: "text/plain"}, Text: "C2SP tlog-checkpoint"},
	},
})

var GetTile = declare[None, Raw](Spec{
	Route:      "GET /ledger/tile/{path...}",
	ID:         "getTile",
	Summary:    "Get a tile of the audit log's Merkle tree",
	Permission: mayReadLedger,
	Params:     []Param{inPath("path", "L/N, L/N.p/W or entries/N; may contain slashes")},
	Responses: []Response{
		{Status: http.StatusOK, Body: openapi.Raw{Type: "application/octet-stream"}, Text: "C2SP tlog-tiles"},
	},
})

var GetEntry = declare[None, api.Entry](Spec{
	Route:      "GET /ledger/entries/{n}",
	ID:         "getEntry",
	Summary:    "Get an audit log entry, or its inclusion proof",
	Permission: mayReadLedger,
	Params:     []Param{inPath("n", "entry number, starting at 0; add .tlog-proof to get the proof")},
	Returns:    "The entry as it is hashed, or a C2SP tlog-proof",
	Responses: []Response{
		{Status: http.StatusOK, Body: openapi.Raw{Type: "text/plain"}, Text: "The entry as it is hashed, or a C2SP tlog-proof"},
	},
})

var VerifyLedger = declare[None, api.LedgerVerification](Spec{
	Route:   "POST /ledger/verification",
	ID:      "verifyLedger",
	Summary: "Start verifying the audit log in the background",
	Details: "The control plane runs the same checks as `andon ledger verify`, and sends an alert if one fails. If a " +
		"verification is already running, no new one starts.",
	Permission: mayReadLedger,
	ReadOnly:   true,
})

var GetLedgerVerification = declare[None, api.LedgerVerification](Spec{
	Route:      "GET /ledger/verification",
	ID:         "getLedgerVerification",
	Summary:    "Get the result of the last audit log verification, and the progress of the current one",
	Permission: mayReadLedger,
})

var ExportLedger = declare[None, Raw](Spec{
	Route:      "GET /ledger/export",
	ID:         "exportLedger",
	Summary:    "Export the audit log and its checkpoint, without personal data, for offline verification with andon-verify",
	Permission: MayReadLedgerEntries,
	Params: []Param{
		query("format", "set to ocsf for redacted OCSF 1.8.0 events, which anyone who can read incidents may export", "ocsf"),
		number("from", "with format=ocsf, the number of the first entry to export", 0, 0),
	},
	Responses: []Response{
		{Status: http.StatusOK, Body: openapi.Raw{Type: "application/x-ndjson"}, Text: "One audit log entry or OCSF event per line"},
	},
})

var GetLedger = declare[None, api.Ledger](Spec{
	Route:      "GET /ledger",
	ID:         "getLedger",
	Summary:    "Get the size and public keys of the audit log",
	Permission: mayReadLedger,
	Returns:    "The number of entries and the public keys",
})
