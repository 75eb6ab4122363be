package intake

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/url"

	jsoniter "github.com/json-iterator/go"

	"github.com/quorate/quorate/internal/transfer/sampletext"
)

// JSONLines returns the endpoint for VictoriaMetrics' JSON lines, which its export writes. Each
// has samples of one series.
func JSONLines(config Config) http.Handler {
	h := newHandler(config, func(s *stream, _ url.Values) (func(), error) {
		s.longest = maxJSONLine
		t := &jsonLines{stream: s, json: jsoniter.NewIterator(jsoniter.ConfigDefault)}
		return t.translate, nil
	})
	h.old = true
	return h
}

// jsonLines translates lines like
//
//	{"metric":{"__name__":"up","job":"a"},"values":[1,0],"timestamps":[1700000000000,1700000015000]}
type jsonLines struct {
	*stream

	json *jsoniter.Iterator
	// name and samples are those of the current line. It has so many values and times.
	name          []byte
	samples       []sample
	values, times int
}

// sampleBytes is the memory for a sample while their buffer grows.
const sampleBytes = 48

func (t *jsonLines) translate() {
	for line, more := t.next(); more; line, more = t.next() {
		line = bytes.TrimSpace(line)
		if len(line) == 0 {
			continue
		}
		if !t.reserve(sampleBytes * bytes.Count(line, []byte{','})) {
			return
		}
		if err := t.parse(line); err != nil {
			t.refuse(err)
			continue
		}
		t.add(t.name, t.samples...)
	}
}

// parse reads the series and the samples of a line.
func (t *jsonLines) parse(line []byte) (err error) {
	t.name, t.samples, t.values, t.times = nil, t.samples[:0], 0, 0
	t.json.ResetBytes(line)
	t.json.Error = nil
	var metric, values, times bool
	once := func(seen *bool, key string, read func() error) error {
		if *seen {
			return fmt.Errorf("%q is given twice", key)
		}
		*seen = true
		return read()
	}
	whole := line[0] == '{' && t.json.ReadObjectCB(func(_ *jsoniter.Iterator, key string) bool {
		switch key {
		case "metric":
			err = once(&metric, key, t.readLabels)
		case "values":
			err = once(&values, key, t.readValues)
		case "timestamps":
			err = once(&times, key, t.readTimes)
		default:
			t.json.Skip()
		}
		return err == nil && t.json.Error == nil
	})
	switch {
	case err != nil, t.json.Error != nil, !whole:
		return jsonCause(line, err)
	case t.json.WhatIsNext() != jsoniter.InvalidValue || !errors.Is(t.json.Error, io.EOF):
		return errors.New("there is text after the JSON object; each line has one object, without a comma after it")
	case !metric:
		return errors.New(`"metric" is missing`)
	case len(t.name) == 0:
		return errors.New(`"__name__" is missing or empty in "metric"`)
	case t.values != t.times:
		return fmt.Errorf(`"values" has %d elements and "timestamps" has %d`, t.values, t.times)
	case t.values == 0:
		return errors.New(`"values" is missing or empty`)
	}
	return nil
}

// jsonCause returns why a line cannot be read. A mistake in its syntax comes before that in its
// content, which may be nil. The iterator's errors name its own functions, so encoding/json is
// asked.
func jsonCause(line []byte, content error) error {
	if line[0] == '[' {
		return errors.New(`the line begins a JSON array; send one object in each line, as jq -c '.[]' writes them`)
	}
	err := json.NewDecoder(bytes.NewReader(line)).Decode(new(json.RawMessage))
	if syntax, ok := errors.AsType[*json.SyntaxError](err); ok {
		return fmt.Errorf("no valid JSON at byte %d, from %+.20q: %w", syntax.Offset, line[max(syntax.Offset-1, 0):], err)
	}
	switch {
	case err != nil:
		return errors.New("the line ends within its JSON object; each object must be in one line, as jq -c writes it")
	case content != nil:
		return content
	}
	return errors.New(`the line is no object like {"metric":{"__name__":"up"},"values":[1],"timestamps":[1767225600000]}`)
}

func (t *jsonLines) readTimes() (err error) {
	t.json.ReadArrayCB(func(*jsoniter.Iterator) bool {
		s := t.at(t.times)
		t.times++
		if s.at = t.json.ReadInt64(); t.json.Error == nil {
			err = checkUnit(s.at, 1, "milliseconds")
		}
		return err == nil && t.json.Error == nil
	})
	if t.json.Error != nil {
		return errors.New(`"timestamps" must be a list of Unix times in milliseconds: whole numbers without quotes, point or exponent`)
	}
	return err
}

// at returns the sample at an index, up to the first one that does not exist yet.
func (t *jsonLines) at(i int) *sample {
	if i == len(t.samples) {
		t.samples = append(t.samples, sample{})
	}
	return &t.samples[i]
}

func (t *jsonLines) readLabels() (err error) {
	t.json.ReadObjectCB(func(_ *jsoniter.Iterator, name string) bool {
		if err = t.labels.room(); err != nil {
			return false
		}
		if t.json.WhatIsNext() != jsoniter.StringValue {
			err = fmt.Errorf("label %q is no text in quotes", name)
			return false
		}
		value := t.labels.copy(t.json.ReadString())
		switch {
		case name != metricName:
			t.labels.add(t.labels.copy(name), value)
		case len(t.name) > 0:
			err = fmt.Errorf("%q is given twice", name)
		default:
			t.name = value
		}
		return err == nil && t.json.Error == nil
	})
	return err
}

func (t *jsonLines) readValues() (err error) {
	t.json.ReadArrayCB(func(*jsoniter.Iterator) bool {
		s := t.at(t.values)
		switch t.json.WhatIsNext() {
		case jsoniter.NilValue:
			t.json.ReadNil()
			s.value = sampletext.Stale()
		case jsoniter.StringValue:
			text, ok := t.json.ReadString(), false
			if s.value, ok = sampletext.SpecialValue(text); !ok {
				err = fmt.Errorf("value %q is no number, but a text in quotes", shorten(text))
				return false
			}
		default:
			s.value = t.json.ReadFloat64()
		}
		t.values++
		return t.json.Error == nil
	})
	if t.json.Error != nil {
		return errors.New(`"values" must be a list of numbers`)
	}
	return err
}
