package kinds

// These kinds have IDs that commands take, but they are only shown as a part of something else. So they are not in
// All, and Find does not return them.
var (
	Waiver          = &Kind{Prefix: "w-", Name: "waiver"}
	LegalHold       = &Kind{Prefix: "lh-", Name: "legal hold"}
	CustodyCopy     = &Kind{Prefix: "m-", Name: "copy of a model"}
	CustodyTransfer = &Kind{Prefix: "t-", Name: "transfer of a copy"}
)
