package limit

// TokenCounting is appended to the value of a Key for the requests that only count tokens, because providers limit
// those separately too.
const TokenCounting = "\x00counting tokens"
