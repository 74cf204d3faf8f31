"""The wait for the launcher's report of an exit."""

from plant_server.session.exit_reports import REPORT_WITHIN_S, ExitReports


def test_a_report_ends_the_wait_for_its_board_only():
    reports = ExitReports()
    reports.expect(0, 0.0)
    reports.expect(1, 0.0)
    assert reports.add(0, None)
    assert reports.is_due(0.1)
    assert reports.add(1, "signal 6")
    assert not reports.is_due(0.1)
    assert reports.crashes == {1: "signal 6"}


def test_an_early_report_covers_only_its_own_process():
    reports = ExitReports()
    assert not reports.add(0, None)
    reports.expect(0, 0.0)
    assert not reports.is_due(0.0)
    reports.restart(0)
    reports.expect(0, 1.0)
    assert reports.is_due(1.0)


def test_a_board_that_still_runs_is_not_awaited_for_long():
    reports = ExitReports()
    reports.expect(0, 1.0)
    assert reports.is_due(0.9 + REPORT_WITHIN_S)
    assert not reports.is_due(1.0 + REPORT_WITHIN_S)
