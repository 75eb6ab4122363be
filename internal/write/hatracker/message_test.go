package hatracker

import (
	"testing"
	"unique"

	"github.com/stretchr/testify/require"

	"github.com/quorate/quorate/internal/write/haclaim"
)

func exampleQuestion() *question {
	a, b := unique.Make("a"), unique.Make("b")
	return &question{tenant: 7, timing: 30_000, imported: true, byTarget: true, clusterLabel: "cluster", claims: []claim{
		{hash: 1 << 63, labels: []byte("labels"), replica: a, preferred: true, samples: []haclaim.Sample{{Time: -5, Start: 3, Value: 0.5}}},
		{hash: 2, replica: a, preferred: true, samples: []haclaim.Sample{{Time: origin, Histogram: []byte{1, 2}}, {Time: origin + 1, Stale: true}}},
		{hash: 3, replica: b},
	}}
}

func TestAQuestionAndItsAnswerSurviveTheirEncoding(t *testing.T) {
	asked := exampleQuestion()
	heard, _, err := readQuestion(asked.encode())
	require.NoError(t, err)
	require.Equal(t, asked, heard)

	heard.claims[0].samples[0].Fate, heard.claims[1].samples[1].Fate = haclaim.Store, haclaim.Defer
	heard.claims[1].standby, heard.claims[1].silence, heard.claims[1].rescued = true, 9, []haclaim.Sample{{Time: 1, Value: 2}}
	answer := heard.encodeAnswer()
	require.NoError(t, asked.readAnswer(answer))
	require.Equal(t, heard, asked)
	require.Error(t, asked.readAnswer(answer[:len(answer)-1]))
}

func FuzzMessages(f *testing.F) {
	f.Add(exampleQuestion().encode())
	f.Add(exampleQuestion().encodeAnswer())
	f.Fuzz(func(t *testing.T, b []byte) {
		if q := exampleQuestion(); q.readAnswer(b) == nil {
			require.NoError(t, exampleQuestion().readAnswer(q.encodeAnswer()))
		}
		q, _, err := readQuestion(b)
		if err != nil {
			return
		}
		again, _, err := readQuestion(q.encode())
		require.NoError(t, err)
		require.Equal(t, q.encode(), again.encode())
	})
}
