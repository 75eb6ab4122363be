package version

// Number is the semantic version, without the "v" of its git tag.
const Number = "0.7.0"

// UserAgent names Quorate's commands in their HTTP requests.
const UserAgent = "quorate/" + Number
