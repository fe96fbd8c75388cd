"""Tests the scorer without a cluster."""

import unittest
from datetime import UTC, datetime
from decimal import Decimal

from fraud import topics
from fraud.events import Decision, Payment
from fraud.services import scorer
from scorer_service import Scorer


class ScorerTest(unittest.TestCase):
    def test_a_payment_above_the_limit_is_reviewed(self) -> None:
        harness = scorer.harness(Scorer(scorer.Settings(limit=50)))
        harness.send(topics.PAYMENTS, "card-1", Payment(id="p1", amount=Decimal("50.01"), paid_at=datetime.now(UTC)))
        self.assertEqual([verdict.value.decision for verdict in harness.written(topics.VERDICTS)], [Decision.REVIEW])
