package main

import (
	"errors"
	"fmt"
	"os"

	"github.com/quorate/quorate/internal/tenant/access"
)

// The environment variables with a token, and with the path of a file that has one.
const (
	tokenVariable     = "QUORATE_TOKEN"
	tokenFileVariable = "QUORATE_TOKEN_FILE"
)

// tokenFlag gives a command its token. No flag takes the secret itself, because every user of a
// machine can see the arguments of a process.
type tokenFlag struct {
	TokenFile string `name:"token-file" placeholder:"FILE" help:"File with the access token for --url (default: the variable QUORATE_TOKEN_FILE, or the token in QUORATE_TOKEN)."`
}

// readToken returns the token for a server, or "" if there is none. Credentials on the command line
// take precedence over the environment. Call it only once, because the file may be a pipe.
func (f tokenFlag) readToken(server baseURL) (token string, err error) {
	var source string
	switch text, path := os.Getenv(tokenVariable), os.Getenv(tokenFileVariable); {
	case f.TokenFile != "" && server.User != nil:
		return "", usageError{errors.New("give either --token-file or a user and password in --url")}
	case f.TokenFile != "":
		source = "--token-file"
		token, err = access.ReadSecret(f.TokenFile)
	case server.User != nil:
		return "", nil
	case text != "" && path != "":
		return "", usageError{fmt.Errorf("set either %s or %s", tokenVariable, tokenFileVariable)}
	case text != "":
		source = tokenVariable
		token, err = access.ParseSecret(text)
	case path != "":
		source = tokenFileVariable
		token, err = access.ReadSecret(path)
	}
	if err != nil {
		return "", usageError{fmt.Errorf("%s: %w", source, err)}
	}
	return token, nil
}
