using System.Runtime.InteropServices;

namespace Ccr.Artemis;

/// <summary>A frame that the kernel has put on a stack for a signal handler, and reads when that returns.</summary>
/// <param name="PointerAt">The address of its pointer to the registers.</param>
/// <param name="Registers">What that points to.</param>
/// <param name="InterruptedStack">The stack pointer of the code that the signal has interrupted.</param>
internal sealed record SignalFrame(ulong PointerAt, XsaveArea Registers, ulong InterruptedStack);

/// <summary>
/// Finds the signal frames of a process in a checkpoint of any version. Each thread has one for the jacket's signal. It
/// has more if it was paused inside another handler. Those may be on a different stack.
/// </summary>
internal static class SignalFrames
{
    private const int Page = JacketProtocol.PageBytes;
    private const int StackPointerWord = 6; // in struct thread; the instruction pointer follows it
    private const ulong StackBytesMax = 1 << 20; // for each handler; a stack in the heap has no region of its own

    // Words of ucontext_t, which is aligned to 16 bytes.
    private const int Flags = 0, Link = 1, AltStack = 2, AltStackSize = 4, Rsp = 20, Segments = 23, Pointer = 28;
    private const int ContextBytes = (Pointer + 1) * sizeof(ulong);
    private const ulong XsaveFlags = 7; // UC_FP_XSTATE, UC_SIGCONTEXT_SS and UC_STRICT_RESTORE_SS
    private const ushort UserCodeSegment = 0x33;

    /// <summary>The registers of the first thread. Null for process 1, and for a CPU without XSAVE.</summary>
    internal static XsaveArea? First(SlabView head, ProcessMemory memory) =>
        MemoryMarshal.Cast<byte, ulong>(head[Section.Threads]) is { Length: > StackPointerWord } words
            ? Between(words[StackPointerWord], words[StackPointerWord] + Page, memory).FirstOrDefault()?.Registers
            : null;

    /// <summary>The result may include frames of handlers that have returned. Nothing reads those any more.</summary>
    internal static List<SignalFrame> All(SlabView head, ProcessMemory memory)
    {
        RegionBody[] regions = head.Regions.ToArray();
        Queue<ulong> stacks = new(StackPointers(head));
        Dictionary<ulong, SignalFrame> frames = [];
        while (stacks.TryDequeue(out ulong stack))
        {
            ulong end = Array.Find(regions, region => region.Start <= stack && stack < region.End).End;
            foreach (SignalFrame frame in Between(stack, Math.Min(end, stack + StackBytesMax), memory))
            {
                if (frames.TryAdd(frame.PointerAt, frame))
                {
                    stacks.Enqueue(frame.InterruptedStack);
                }
            }
        }

        return [.. frames.Values];
    }

    /// <summary>
    /// The size of a thread's record differs between releases. In all of them, the stack pointer is followed by an
    /// address in the jacket's code.
    /// </summary>
    private static ulong[] StackPointers(SlabView head)
    {
        RegionBody[] code = Array.FindAll(
            head.Regions.ToArray(), region => region.Kind.HasFlag(RegionKind.Jacket) && region.IsExecutable);
        ulong[] words = MemoryMarshal.Cast<byte, ulong>(head[Section.Threads]).ToArray();
        return
        [
            .. words.Zip(words.Skip(1))
                .Where(pair => code.Any(region => region.Start <= pair.Second && pair.Second < region.End))
                .Select(pair => pair.First),
        ];
    }

    /// <summary>Searches a stack upwards. It ends early at the top of an alternate signal stack.</summary>
    private static List<SignalFrame> Between(ulong start, ulong end, ProcessMemory memory)
    {
        List<SignalFrame> frames = [];
        for (ulong at = start / 16 * 16; at < end;)
        {
            byte[] bytes = memory.Read(at, Page - (int)(at % Page) + ContextBytes);
            for (int offset = 0; offset < bytes.Length - ContextBytes && at < end; offset += 16, at += 16)
            {
                ReadOnlySpan<ulong> context = MemoryMarshal.Cast<byte, ulong>(bytes.AsSpan(offset, ContextBytes));
                if (context[Flags] == XsaveFlags && context[Link] == 0 && (ushort)context[Segments] == UserCodeSegment
                    && XsaveArea.Read(memory, context[Pointer]) is { } registers)
                {
                    frames.Add(new SignalFrame(at + (Pointer * sizeof(ulong)), registers, context[Rsp]));
                    bool isOnAltStack = at - context[AltStack] < context[AltStackSize];
                    end = isOnAltStack ? Math.Min(end, context[AltStack] + context[AltStackSize]) : end;
                }
            }
        }

        return frames;
    }
}
