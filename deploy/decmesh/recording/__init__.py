"""Recordings, processed as a stream of chunks.

source (spool or MCAP) -> chunks -> reading: columns for summary, report and export
-> writing: messages of run.mcap
-> replay: regenerated frames and verification
"""
