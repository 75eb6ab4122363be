package templatelimit

import (
	"regexp"
	"regexp/syntax"
	"strings"
)

// instructionBytes is about the memory of an instruction of a regular expression while it is compiled.
const instructionBytes = 256

func (x *expansion) match(pattern, text string) (bool, error) {
	re, _, err := x.compile(pattern, text)
	return err == nil && re.MatchString(text), err
}

func (x *expansion) replaceAll(pattern, replacement, text string) (string, error) {
	re, search, err := x.compile(pattern, text)
	if err != nil {
		return "", err
	}
	// The search for each match may read all the rest of the text.
	matches := len(re.FindAllStringIndex(text, (maxSteps-x.steps)/search+1))
	if err := x.work(matches * search); err != nil {
		return "", err
	}
	// A $1 stands for a part of its match, and matches do not overlap.
	if err := x.expect(matches*len(replacement) + (1+strings.Count(replacement, "$"))*len(text)); err != nil {
		return "", err
	}
	return re.ReplaceAllString(text, replacement), nil
}

// compile compiles a regular expression, and counts one search in a text. It returns the steps of a search.
func (x *expansion) compile(pattern, text string) (re *regexp.Regexp, search int, err error) {
	instructions := len(pattern)
	if instructions <= maxRegexpSize {
		if err := x.expect(instructions * instructionBytes); err != nil {
			return nil, 0, err
		}
		parsed, err := syntax.Parse(pattern, syntax.Perl)
		if err != nil {
			return nil, 0, err
		}
		instructions = unrolled(parsed) * (1 + parsed.MaxCap()/8) // a search keeps all groups for each instruction
	}
	if instructions > maxRegexpSize {
		return nil, 0, x.fail(exceeded("the regular expression %.50q has a size of %d, over the limit of %d", pattern, instructions, maxRegexpSize))
	}
	search = 1 + instructions*len(text)/bytesPerStep
	if err := x.work(instructions + search); err != nil {
		return nil, 0, err
	}
	re, err = regexp.Compile(pattern)
	return re, search, err
}

func unrolled(re *syntax.Regexp) int {
	size := 0
	if re.Op == syntax.OpLiteral || re.Op == syntax.OpCharClass {
		size = len(re.Rune)
	}
	for _, sub := range re.Sub {
		size += unrolled(sub)
	}
	if re.Op == syntax.OpRepeat {
		size *= max(re.Min, re.Max, 1)
	}
	return max(size, 1)
}
